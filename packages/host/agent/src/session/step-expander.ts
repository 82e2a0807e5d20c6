import type { BodyWithSets } from "@ringwall/guest-tables";
import {
  digestOfManifest,
  type SteppedHead,
  steppedGuests,
  stepsDigest,
  swapSets,
} from "@ringwall/rendered";
import {
  type BodyManifest,
  fromHex,
  type GuestPush,
  type RuleManifest,
  toHex,
} from "@ringwall/wire";
import type { GuestState } from "../guests/guest-record.ts";

/** The digest of each new set, by the hex digest of the set that it replaces. */
type Swaps = ReadonlyMap<string, RuleManifest["peers"]>;

/** A body after a step. */
interface SteppedBody {
  /** Absent if the body stays. */
  readonly manifest?: BodyManifest;
  readonly digest: string;
  readonly digestBytes: Uint8Array<ArrayBuffer>;
}

/** Turns the steps of a push into the manifests and heads that they stand for. */
export class StepExpander {
  /** Workload ids by `GuestHead.number`. Gateways reuse numbers, which bounds the map. */
  readonly #workloads = new Map<number, string>();

  /**
   * Returns an equivalent push without steps, or undefined if the steps do not lead from `latest` to
   * the heads that the gateway meant. Call it for every push, in order.
   */
  expand(latest: GuestState, push: GuestPush): GuestPush | undefined {
    for (const { number, workload } of push.heads) {
      if (number > 0) this.#workloads.set(number, workload);
    }
    if (push.steps.length === 0) return push;
    const manifests = [...push.manifests];
    const heads = [...push.heads];
    const stepped: SteppedHead[] = [];
    for (const step of push.steps) {
      const swaps: Swaps = new Map(step.swaps.map(({ from, to }) => [toHex(from), to]));
      const bodies = new Map<string, SteppedBody>();
      for (const number of steppedGuests(step)) {
        const record = latest.guests.get(this.#workloads.get(number) ?? "");
        if (record === undefined) return undefined;
        const before = record.named ?? record.body;
        const body = bodies.get(before.digest) ?? stepBody(before, swaps);
        bodies.set(before.digest, body);
        const { workload, epoch, instance, addresses } = record;
        const version = record.version + step.advance;
        const { digest } = body;
        stepped.push({ workload, epoch, version, digest, instance, addresses: addresses.join() });
        heads.push({
          $typeName: "ringwall.v1.GuestHead",
          workload,
          epoch,
          version,
          digest: body.digestBytes,
          inputsIndex: step.inputsIndex,
          addresses: [...addresses],
          instance,
          number,
        });
      }
      for (const { manifest } of bodies.values()) if (manifest) manifests.push(manifest);
    }
    if (stepsDigest(stepped) !== toHex(push.stepsDigest)) return undefined;
    return { ...push, manifests, heads, steps: [] };
  }
}

function stepBody(before: BodyWithSets, swaps: Swaps): SteppedBody {
  if (swaps.size === 0) return { digest: before.digest, digestBytes: fromHex(before.digest) };
  const manifest = swapSets(before.manifest, swaps);
  const digest = digestOfManifest(manifest);
  return { manifest, digest, digestBytes: fromHex(digest) };
}
