import { create, toBinary } from "@bufbuild/protobuf";
import { sameInputs } from "@ringwall/streams";
import { type GuestHead, GuestPushSchema, type Inputs, varint } from "@ringwall/wire";
import type { BodyObjects } from "../content/body-objects.ts";
import type { SetChangeCache } from "../content/set-change-cache.ts";
import type { ForeignClosing } from "./foreign-closing.ts";
import type { HeldObjects } from "./held-objects.ts";
import type { ReadyHead } from "./hosted-guests.ts";

/** Protobuf tags of the GuestPush fields whose values are already encoded. */
const MANIFEST_TAG = 0x0a;
const SET_TAG = 0x12;

/** Builds one encoded GuestPush, in which each object that the host lacks appears once. */
export class PushBuilder {
  readonly #held: HeldObjects;
  readonly #changes: SetChangeCache;
  readonly #included = new Set<string>();
  readonly #fields: Uint8Array[] = [];
  readonly #heads: GuestHead[] = [];
  readonly #inputs: Inputs[] = [];
  #objectBytes = 0;

  constructor(held: HeldObjects, changes: SetChangeCache) {
    this.#held = held;
    this.#changes = changes;
  }

  /** Size of the manifests and sets so far. */
  get objectBytes(): number {
    return this.#objectBytes;
  }

  /** Adds a body's objects without relying on any that the host holds. Call before `addMissing`. */
  addWhole(body: BodyObjects): void {
    if (!this.#addObject(MANIFEST_TAG, body.digest, () => body.manifest)) return;
    for (const set of body.sets.values()) {
      this.#addObject(SET_TAG, set.digest, () => this.#changes.encode(undefined, set));
    }
  }

  /** Adds the objects of a body that the host lacks. `own` is the guest's previous body. */
  addMissing(body: BodyObjects, own: BodyObjects | undefined): void {
    const held = this.#held;
    if (held.has(body.digest)) return;
    if (!this.#addObject(MANIFEST_TAG, body.digest, () => body.manifest)) return;
    for (const [key, set] of body.sets) {
      if (held.has(set.digest)) continue;
      this.#addObject(SET_TAG, set.digest, () => this.#changes.encode(held.baseFor(key, own), set));
    }
  }

  addHead(workload: string, { head, body, record }: ReadyHead, inputs: Inputs): void {
    // A plain literal is faster than `create`, which looks up each field by name.
    this.#heads.push({
      $typeName: "ringwall.v1.GuestHead",
      workload,
      epoch: head.epoch,
      version: BigInt(head.version),
      digest: body.digestBytes,
      inputsIndex: this.#indexOf(inputs),
      addresses: splitList(record.addresses),
      instance: record.instance,
    });
  }

  /** Returns the encoded push. `networks` is separated by commas, or undefined if unchanged. */
  finish(gone: string[], networks: string | undefined, closing: ForeignClosing): Uint8Array {
    const rest = create(GuestPushSchema, {
      heads: this.#heads,
      inputs: this.#inputs,
      gone,
      ...closing,
      ...(networks !== undefined && { networks: { cidrs: splitList(networks) } }),
    });
    return Buffer.concat([...this.#fields, toBinary(GuestPushSchema, rest)]);
  }

  /** Returns false if the push already has the object. */
  #addObject(tag: number, digest: string, encode: () => Uint8Array): boolean {
    if (this.#included.has(digest)) return false;
    this.#included.add(digest);
    const bytes = encode();
    const prefix = new Uint8Array(6);
    prefix[0] = tag;
    this.#fields.push(prefix.subarray(0, varint(prefix, 1, bytes.length)), bytes);
    this.#objectBytes += bytes.length;
    return true;
  }

  #indexOf(inputs: Inputs): number {
    const index = this.#inputs.findIndex((known) => sameInputs(known, inputs));
    return index >= 0 ? index : this.#inputs.push(inputs) - 1;
  }
}

function splitList(text: string): string[] {
  return text === "" ? [] : text.split(",");
}
