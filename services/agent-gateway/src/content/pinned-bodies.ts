import { addCount } from "../add-count.ts";
import { BODY_OVERHEAD_BYTES, type Body, MEMORY_PER_BYTE } from "./body.ts";

/**
 * The bodies that hosts hold for their guests, with their parts. A guest's next body shares most of
 * these parts, and CONTENT may no longer have the others.
 */
export class PinnedBodies {
  readonly #limitBytes: number;
  /** The number of guests that have each body, whether or not it is kept here. */
  readonly #guests = new Map<string, number>();
  readonly #bodies = new Map<string, Body>();
  readonly #parts = new Map<string, Uint8Array>();
  /** For each part: the number of kept bodies that have it. */
  readonly #partUses = new Map<string, number>();
  #weight = 0;

  /** No further body is kept once `weight` has reached `limitBytes`. */
  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** Estimated memory in bytes. A shared set counts once. */
  get weight(): number {
    return this.#weight;
  }

  body(digest: string): Body | undefined {
    return this.#bodies.get(digest);
  }

  part(digest: string): Uint8Array | undefined {
    return this.#parts.get(digest);
  }

  addGuest(digest: string): void {
    addCount(this.#guests, digest, 1);
  }

  /** Returns the body if it was kept and this was its last guest. */
  removeGuest(digest: string): Body | undefined {
    const body = addCount(this.#guests, digest, -1) > 0 ? undefined : this.#bodies.get(digest);
    if (body === undefined) return undefined;
    this.#bodies.delete(digest);
    this.#weight -= BODY_OVERHEAD_BYTES;
    for (const [part, bytes] of body.parts) {
      if (addCount(this.#partUses, part, -1) > 0) continue;
      this.#parts.delete(part);
      this.#weight -= bytes.length * MEMORY_PER_BYTE;
    }
    return body;
  }

  /** Keeps a body that is not kept yet, if a host holds it and there is room. Returns true if so. */
  offer(body: Body): boolean {
    if (!this.#guests.has(body.digest) || this.#weight >= this.#limitBytes) return false;
    this.#bodies.set(body.digest, body);
    this.#weight += BODY_OVERHEAD_BYTES;
    for (const [part, bytes] of body.parts) {
      if (addCount(this.#partUses, part, 1) > 1) continue;
      this.#parts.set(part, bytes);
      this.#weight += bytes.length * MEMORY_PER_BYTE;
    }
    return true;
  }
}
