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
import { type ObjectDiff, SentObjects } from "./sent-objects.ts";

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
  policy: WorkloadPolicy;
  guests: number;
}

interface SentGuest extends Omit<GuestVersion, "workload" | "inputs"> {
  readonly number: number;
  readonly body: Body;
}

/** Encodes the changes to a host's guests, for one `GuestDecoder` that reads all of them in order. */
export class GuestEncoder {
  readonly #guests = new Map<string, SentGuest>();
  readonly #bodies = new Map<WorkloadPolicy, Body>();
  /** Numbers are reused, to keep bitmaps short. */
  readonly #freeNumbers: number[] = [];
  readonly #objects = new SentObjects();
  #pushes = 0;
  #digest = NO_DIGEST;

  /** True if the receiver has been sent the set with this digest. */
  hasSet(digest: string): boolean {
    return this.#objects.hasSet(digest);
  }

  /** `held` are policies that the receiver is known to have, so that sets can start from theirs. */
  encode(
    changed: readonly GuestToSend[],
    gone: readonly string[],
    held: readonly WorkloadPolicy[] = [],
  ): EncodedGuests {
    const diff = this.#objects.update(this.#moveGuests(changed, gone), held);
    const inputs = new Map<Inputs | undefined, number>();
    for (const { inputs: own } of changed)
      if (own && !inputs.has(own)) inputs.set(own, inputs.size);
    const heads: GuestHead[] = [];
    const groups: (Omit<GuestAdvance, "guests"> & { readonly numbers: number[] })[] = [];
    for (const guest of changed) {
      const { policy, digest, inputs: own } = guest;
      const [before, body] = [this.#guests.get(guest.workload), this.#bodyOf(policy)];
      const number = before?.number ?? this.#freeNumbers.pop() ?? this.#guests.size;
      const inputsIndex = inputs.get(own) ?? inputs.size;
      const { workload, epoch, version, instance, addresses } = guest;
      this.#guests.set(workload, { number, body, epoch, version, instance, addresses });
      if (digest === undefined && before?.body === body && canAdvance(before, guest)) {
        const versions = version - before.version;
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
        workload,
        epoch,
        version,
        instance,
        addresses: [...addresses],
        digest: fromHex(digest ?? bodyDigest(policy)),
        inputsIndex,
        number,
        body: body.name,
      });
    }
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

  /** Updates each body's count of guests. Returns the bodies that are new, changed or unused, by name. */
  #moveGuests(
    changed: readonly GuestToSend[],
    gone: readonly string[],
  ): Map<string, WorkloadPolicy | undefined> {
    const left = gone.map((workload) => this.#forget(workload));
    const former = changed.map(({ workload }) => this.#guests.get(workload)?.body);
    for (const body of [...left, ...former]) if (body !== undefined) body.guests -= 1;
    const unplaced = changed.flatMap(({ policy }, at) => {
      const known = this.#bodies.get(policy);
      if (known !== undefined) known.guests += 1;
      return known === undefined ? { policy, former: former[at] } : [];
    });
    const changes = new Map<string, WorkloadPolicy | undefined>();
    // A body that has lost all its guests gets the new policy of one of them.
    for (const { policy, former: body } of unplaced) {
      if (body?.guests !== 0 || changes.has(body.name) || this.#bodies.has(policy)) continue;
      this.#bodies.delete(body.policy);
      this.#bodies.set(policy, Object.assign(body, { policy }));
      changes.set(body.name, policy);
    }
    for (const { policy } of unplaced) {
      const body = this.#bodyOf(policy);
      body.guests += 1;
      changes.set(body.name, policy);
    }
    for (const body of [...left, ...former]) {
      if (body?.guests !== 0) continue;
      this.#bodies.delete(body.policy);
      changes.set(body.name, undefined);
    }
    return changes;
  }

  #bodyOf(policy: WorkloadPolicy): Body {
    const known = this.#bodies.get(policy);
    if (known !== undefined) return known;
    const body = { name: this.#objects.newName(), policy, guests: 0 };
    this.#bodies.set(policy, body);
    return body;
  }

  #forget(workload: string): Body | undefined {
    const sent = this.#guests.get(workload);
    if (sent !== undefined) this.#freeNumbers.push(sent.number);
    this.#guests.delete(workload);
    return sent?.body;
  }
}

function canAdvance(before: SentGuest, after: GuestVersion): boolean {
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
