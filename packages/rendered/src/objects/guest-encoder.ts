import {
  fromHex,
  type GuestAdvance,
  type GuestHead,
  type GuestPush,
  type Inputs,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Canonical } from "../brand.ts";
import { bodyDigest } from "../digest.ts";
import { chainDigest, NO_DIGEST } from "./chain-digest.ts";
import { diffObjects, NO_OBJECTS, type ObjectDiff } from "./diff-objects.ts";

/** What a push says about a guest, apart from its body. */
export interface GuestVersion {
  readonly workload: string;
  readonly epoch: bigint;
  readonly version: bigint;
  readonly inputs: Inputs | undefined;
  readonly instance: string;
  readonly addresses: readonly string[];
}

/** A guest to send. Guests share a body if their `policy` is the same object. */
export interface GuestToSend extends GuestVersion {
  readonly policy: Canonical<WorkloadPolicy>;
  /** Replaces the policy's own digest in the guest's head. */
  readonly digest?: string | undefined;
}

/** The fields of a `GuestPush`. `describeSet` converts each of its sets. */
export type EncodedGuests = ObjectDiff &
  Pick<GuestPush, "base" | "heads" | "advances" | "inputs" | "gone" | "digest">;

interface Body {
  readonly name: string;
  policy: Canonical<WorkloadPolicy>;
  guests: number;
}

interface SentGuest {
  readonly number: number;
  readonly body: Body;
  readonly guest: Omit<GuestVersion, "inputs">;
}

/** Encodes the changes to a host's guests, for one `GuestDecoder` that reads all of them in order. */
export class GuestEncoder {
  readonly #guests = new Map<string, SentGuest>();
  readonly #bodies = new Set<Body>();
  /** Numbers are reused, to keep bitmaps short. */
  readonly #freeNumbers: number[] = [];
  #objects = NO_OBJECTS;
  #names = 0;
  #pushes = 0;
  #digest = NO_DIGEST;

  /** True if the receiver has been sent the set with this digest. */
  hasSet(digest: string): boolean {
    return this.#objects.sets.has(digest);
  }

  /** `held` are policies that the receiver is known to have, so that sets can start from theirs. */
  encode(
    changed: readonly GuestToSend[],
    gone: readonly string[],
    held: readonly WorkloadPolicy[] = [],
  ): EncodedGuests {
    for (const workload of gone) this.#forget(workload);
    const bodyOf = this.#chooseBodies(changed);
    const inputs = new Map<Inputs | undefined, number>();
    for (const guest of changed) if (guest.inputs) inputs.getOrInsert(guest.inputs, inputs.size);
    const heads: GuestHead[] = [];
    const groups: (Omit<GuestAdvance, "guests"> & { readonly numbers: number[] })[] = [];
    for (const { policy, digest, inputs: own, ...guest } of changed) {
      const [before, body] = [this.#guests.get(guest.workload), bodyOf(policy)];
      const number = before?.number ?? this.#freeNumbers.pop() ?? this.#guests.size;
      const inputsIndex = inputs.get(own) ?? inputs.size;
      body.guests += 1;
      this.#guests.set(guest.workload, { number, body, guest });
      if (digest === undefined && before?.body === body && canAdvance(before.guest, guest)) {
        const versions = guest.version - before.guest.version;
        const group = groups.find(
          (each) => each.versions === versions && each.inputsIndex === inputsIndex,
        );
        if (group !== undefined) group.numbers.push(number);
        else
          groups.push({
            $typeName: "ringwall.v1.GuestAdvance",
            versions,
            inputsIndex,
            numbers: [number],
          });
        continue;
      }
      heads.push({
        $typeName: "ringwall.v1.GuestHead",
        workload: guest.workload,
        epoch: guest.epoch,
        version: guest.version,
        instance: guest.instance,
        addresses: [...guest.addresses],
        digest: fromHex(digest ?? bodyDigest(policy)),
        inputsIndex,
        number,
        body: body.name,
      });
    }
    const diff = this.#diff(held);
    const advances = groups.map(({ numbers, ...group }) => ({
      ...group,
      guests: toBitmap(numbers),
    }));
    const sets = diff.sets.map(({ name, set }) => ({ name, to: fromHex(set.digest) }));
    this.#digest = chainDigest(this.#digest, { ...diff, sets, heads, advances });
    return {
      ...diff,
      base: this.#pushes++,
      heads,
      advances,
      inputs: [...inputs.keys()].filter((each) => each !== undefined),
      gone: [...gone],
      digest: this.#digest,
    };
  }

  #forget(workload: string): void {
    const sent = this.#guests.get(workload);
    if (sent === undefined) return;
    sent.body.guests -= 1;
    this.#freeNumbers.push(sent.number);
    this.#guests.delete(workload);
  }

  /** Takes the guests out of their bodies. A body that loses all of them gets the policy of the first. */
  #chooseBodies(changed: readonly GuestToSend[]): (policy: Canonical<WorkloadPolicy>) => Body {
    const former = changed.map(({ workload }) => this.#guests.get(workload)?.body);
    for (const body of former) if (body !== undefined) body.guests -= 1;
    const wanted = new Set(changed.map(({ policy }) => policy));
    const byPolicy = new Map<WorkloadPolicy, Body>();
    for (const body of this.#bodies)
      if (body.guests > 0 || wanted.has(body.policy)) byPolicy.set(body.policy, body);
    for (const [at, { policy }] of changed.entries()) {
      const body = former[at];
      if (body === undefined || byPolicy.has(policy) || byPolicy.has(body.policy)) continue;
      body.policy = policy;
      byPolicy.set(policy, body);
    }
    return (policy) =>
      byPolicy.getOrInsertComputed(policy, () => {
        const body = { name: this.#newName(), policy, guests: 0 };
        this.#bodies.add(body);
        return body;
      });
  }

  #diff(held: readonly WorkloadPolicy[]): ObjectDiff {
    const bodies = new Map<string, WorkloadPolicy>();
    for (const body of this.#bodies) {
      if (body.guests > 0) bodies.set(body.name, body.policy);
      else this.#bodies.delete(body);
    }
    const newName = () => this.#newName();
    const { after, diff } = diffObjects(this.#objects, { bodies, held, newName });
    this.#objects = after;
    return diff;
  }

  #newName(): string {
    return (this.#names++).toString(36);
  }
}

function canAdvance(before: SentGuest["guest"], after: SentGuest["guest"]): boolean {
  return (
    before.epoch === after.epoch &&
    before.version <= after.version &&
    before.instance === after.instance &&
    before.addresses.length === after.addresses.length &&
    before.addresses.every((address, at) => address === after.addresses[at])
  );
}

function toBitmap(numbers: readonly number[]): Uint8Array<ArrayBuffer> {
  const bitmap = new Uint8Array((Math.max(...numbers) >> 3) + 1);
  for (const number of numbers)
    bitmap[number >> 3] = (bitmap[number >> 3] ?? 0) | (1 << (number & 7));
  return bitmap;
}
