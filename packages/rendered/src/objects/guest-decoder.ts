import { type GuestPush, toHex, type WorkloadPolicy } from "@ringwall/wire";
import type { Canonical } from "../brand.ts";
import { RenderedError } from "../errors.ts";
import { chainDigest, NO_DIGEST } from "./chain-digest.ts";
import type { GuestVersion } from "./guest-encoder.ts";
import { type FindSet, ObjectTable } from "./object-table.ts";

/** A guest that a push has listed. */
export interface ReceivedGuest extends GuestVersion {
  /** The policy, with version 0, or why the guest's body gives none. */
  readonly policy: Canonical<WorkloadPolicy> | RenderedError;
  /** The hex digest that the policy must have. Only a head states one. */
  readonly digest: string | undefined;
}

type KnownGuest = Omit<GuestVersion, "inputs" | "version"> & {
  readonly body: string;
  version: bigint;
};

/** Reads the pushes of one `GuestEncoder`. Pass it every push, in order, whatever becomes of its guests. */
export class GuestDecoder {
  /** By number. An encoder reuses numbers, which bounds the map. */
  readonly #guests = new Map<number, KnownGuest>();
  #objects = new ObjectTable();
  /** Undefined after a push that could not be read. */
  #pushes: number | undefined = 0;
  #digest = NO_DIGEST;

  /**
   * Returns the guests of a push's heads and advances.
   *
   * @throws RenderedError `base-mismatch` if the push builds on one that is missing or altered. Only a push with
   * base 0 can be read after that.
   */
  decode(push: GuestPush, findSet: FindSet = () => undefined): ReceivedGuest[] {
    const { base, heads, advances, inputs } = push;
    const pushes = this.#pushes;
    this.#pushes = undefined;
    if (base === 0) {
      this.#guests.clear();
      this.#objects = new ObjectTable();
    } else if (base !== pushes) {
      throw new RenderedError("base-mismatch", `the push builds on ${base} others`);
    }
    this.#digest = chainDigest(base === 0 ? NO_DIGEST : this.#digest, push);
    if (advances.length > 0 && toHex(this.#digest) !== toHex(push.digest))
      throw new RenderedError("base-mismatch", "the pushes so far have another digest");
    this.#objects.apply(push, findSet);
    const received: ReceivedGuest[] = [];
    const add = (guest: KnownGuest, inputsIndex: number, digest: string | undefined) => {
      const { workload, epoch, version, instance, addresses, body } = guest;
      const [policy, own] = [this.#objects.policy(body), inputs[inputsIndex]];
      received.push({ workload, epoch, version, instance, addresses, inputs: own, policy, digest });
    };
    for (const head of heads) {
      const { workload, epoch, version, instance, addresses, body } = head;
      const guest = { workload, epoch, version, instance, addresses, body };
      this.#guests.set(head.number, guest);
      add(guest, head.inputsIndex, toHex(head.digest));
    }
    for (const { guests, versions, inputsIndex } of advances) {
      for (const number of fromBitmap(guests)) {
        const guest = this.#guests.get(number);
        if (guest === undefined)
          throw new RenderedError("base-mismatch", `no guest has the number ${number}`);
        guest.version += versions;
        add(guest, inputsIndex, undefined);
      }
    }
    this.#pushes = base + 1;
    return received;
  }
}

function fromBitmap(bitmap: Uint8Array): number[] {
  const numbers: number[] = [];
  for (const [index, byte] of bitmap.entries()) {
    for (let bit = 0; byte >> bit > 0; bit += 1)
      if ((byte >> bit) & 1) numbers.push(8 * index + bit);
  }
  return numbers;
}
