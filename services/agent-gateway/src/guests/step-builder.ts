import { guestBitmap, type SteppedHead, stepsDigest } from "@ringwall/rendered";
import { fromHex, type GuestPush, type GuestStep } from "@ringwall/wire";
import { type BodyStep, stepBetween } from "../content/body-step.ts";
import type { Guest } from "../session/session.ts";
import type { ReadyHead } from "./hosted-guests.ts";

/** The guests of one GuestStep. */
interface Group {
  readonly step: BodyStep;
  readonly advance: number;
  readonly inputsIndex: number;
  readonly heads: (SteppedHead & { readonly number: number })[];
}

/** Builds the steps of one push. Guests that change in the same way share a step. */
export class StepBuilder {
  /** By `BodyStep.key`. */
  readonly #groups = new Map<string, Group[]>();

  /** Adds a head if the host can derive it from the one that it has acknowledged. Returns true if so. */
  add({ agent, sync, placement }: Guest, ready: ReadyHead, inputsIndex: number): boolean {
    const { number, onHost, delivered } = placement;
    const { head, body, record, isWhole, wideSets } = ready;
    const { epoch, version, digest } = head;
    const advance = version - sync.has.version;
    if (number === 0 || isWhole || delivered !== record) return false;
    if (onHost?.digest !== sync.has.digest || epoch !== sync.has.epoch) return false;
    if (advance < (wideSets === undefined ? 1 : 0)) return false;
    const step = stepBetween(onHost, body);
    if (step === undefined) return false;
    const { instance, addresses } = record;
    const { heads } = this.#groupOf(step, advance, inputsIndex);
    heads.push({ number, workload: agent.workload, epoch, version, digest, instance, addresses });
    return true;
  }

  /** Returns the fields of the push; undefined if no head was added. */
  finish(): Pick<GuestPush, "steps" | "stepsDigest"> | undefined {
    const groups = [...this.#groups.values()].flat();
    if (groups.length === 0) return undefined;
    const steps = groups.map(
      ({ step, advance, inputsIndex, heads }): GuestStep => ({
        $typeName: "ringwall.v1.GuestStep",
        guests: guestBitmap(heads.map(({ number }) => number)),
        swaps: [...step.swaps],
        advance: BigInt(advance),
        inputsIndex,
      }),
    );
    const heads = groups.flatMap((group) => group.heads.sort((a, b) => a.number - b.number));
    return { steps, stepsDigest: fromHex(stepsDigest(heads)) };
  }

  #groupOf(step: BodyStep, advance: number, inputsIndex: number): Group {
    const groups = this.#groups.get(step.key) ?? [];
    for (const group of groups) {
      if (group.advance === advance && group.inputsIndex === inputsIndex) return group;
    }
    const group: Group = { step, advance, inputsIndex, heads: [] };
    this.#groups.set(step.key, [...groups, group]);
    return group;
  }
}
