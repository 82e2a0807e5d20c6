import type { Task } from "@ringwall/actor";
import type { Head } from "@ringwall/engine";
import type { BatchContent, VersionLog } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { LastBody, RefusedWorkloads } from "../refused/refused-workloads.ts";
import type { WantedBody } from "../refused/wanted-body.ts";

/** What the log says about one workload. */
export interface Emitted {
  /** The digest of its body. One that is refused or waiting may have none. */
  readonly digest: string | undefined;
  readonly namesWideSets?: true | undefined;
  /** Why it is refused, if it is. */
  readonly refusal?: string;
  readonly isWaiting?: true;
}

/** A workload whose policy exceeds a limit, or whose rulesets or record are unavailable. */
interface Refused {
  readonly id: string;
  readonly reason: string;
  readonly wanted: WantedBody | undefined;
  readonly last: LastBody;
}

/** Collects the differences from what the log says, and updates `emitted` to match. */
export class BatchDraft implements BatchContent {
  readonly inputs: Inputs;
  full: boolean;
  readonly emitted: Map<string, Emitted>;
  readonly set = new Map<string, string[]>();
  readonly removed: string[] = [];
  readonly refused = new Map<string, string>();
  readonly renewed: string[] = [];
  readonly waiting: string[] = [];
  urgent: readonly string[] = [];
  /** What `emitted` had for the workloads that this draft has changed in it. */
  readonly #replaced: [string, Emitted | undefined][] = [];
  readonly #ownsEmitted: boolean;
  /** Their bodies require reads, so `amend` adds them. */
  readonly #unamended: Refused[] = [];

  /** Without `emitted`, the batch is a full one. */
  constructor(inputs: Inputs, emitted: Map<string, Emitted> | undefined) {
    this.inputs = inputs;
    this.full = emitted === undefined;
    this.#ownsEmitted = this.full;
    this.emitted = emitted ?? new Map();
  }

  get isEmpty(): boolean {
    const { set, removed, refused, renewed, waiting } = this;
    return set.size + removed.length + refused.size + renewed.length + waiting.length === 0;
  }

  addBody(id: string, head: Exclude<Head, { kind: "refused" }>, isRenewed: boolean): void {
    const { digest, namesWideSets } = head;
    if (this.#record(id, { digest, namesWideSets })) this.#assign(digest, id);
    if (namesWideSets && isRenewed) this.renewed.push(id);
  }

  addRemoved(id: string): void {
    this.#remember(id);
    if (this.emitted.delete(id)) this.removed.push(id);
  }

  addWaiting(id: string, last: Emitted | undefined): void {
    const { digest, namesWideSets } = last ?? {};
    if (this.#record(id, { digest, namesWideSets, isWaiting: true })) this.waiting.push(id);
  }

  addRefused(refused: Refused): void {
    this.#unamended.push(refused);
  }

  /** Turns a full batch into the delta that has the same effect on these versions. Call it before `amend`. */
  reduceTo({ heads, refused, waiting }: VersionLog): void {
    this.full = false;
    const differs = (id: string, digest: string): boolean =>
      heads.get(id)?.digest !== digest || refused.has(id) || waiting.has(id);
    for (const [digest, workloads] of this.set) {
      const changed = workloads.filter((id) => differs(id, digest));
      if (changed.length > 0) this.set.set(digest, changed);
      else this.set.delete(digest);
    }
    const unamended = new Set(this.#unamended.map(({ id }) => id));
    const live = heads.keys().filter((id) => heads.get(id)?.digest !== "");
    for (const id of new Set([...live, ...refused.keys(), ...waiting.keys()]))
      if (!this.emitted.has(id) && !unamended.has(id)) this.removed.push(id);
  }

  /** Adds the refusals with their amended last bodies, whose objects go into `objects`. Throws EffectFailed. */
  *amend(bodies: RefusedWorkloads, objects: Map<string, Uint8Array>): Task<void> {
    for (const { id, reason, wanted, last } of this.#unamended.splice(0)) {
      const amended = wanted && (yield* bodies.amend(id, wanted, last));
      if (!this.#record(id, { digest: amended?.digest, refusal: reason })) continue;
      this.refused.set(id, reason);
      if (amended === undefined) continue;
      if (!this.set.has(amended.digest)) {
        for (const [digest, bytes] of amended.objects) objects.set(digest, bytes);
      }
      this.#assign(amended.digest, id);
    }
  }

  /** Lists those of the workloads as urgent that this batch concerns. Call it last. */
  markUrgent(workloads: readonly string[]): void {
    if (workloads.length === 0) return;
    const unlisted = new Set(workloads);
    for (const listed of [...this.set.values(), this.renewed, this.waiting])
      for (const id of listed) unlisted.delete(id);
    this.urgent = workloads.filter((id) => !unlisted.has(id));
  }

  /** Takes back the changes to the map that the draft was given. Returns the workloads that are due again. */
  withdraw(): string[] {
    for (const [id, last] of this.#replaced) {
      if (last === undefined) this.emitted.delete(id);
      else this.emitted.set(id, last);
    }
    return this.#replaced.map(([id]) => id);
  }

  #remember(id: string): void {
    if (!this.#ownsEmitted) this.#replaced.push([id, this.emitted.get(id)]);
  }

  /** Records a workload's state. Returns false if the log already has that state. */
  #record(id: string, next: Emitted): boolean {
    const last = this.emitted.get(id);
    this.#remember(id);
    this.emitted.set(id, next);
    if (last === undefined || last.digest !== next.digest) return true;
    return last.refusal !== next.refusal || last.isWaiting !== next.isWaiting;
  }

  #assign(digest: string, id: string): void {
    const workloads = this.set.get(digest);
    if (workloads === undefined) this.set.set(digest, [id]);
    else workloads.push(id);
  }
}
