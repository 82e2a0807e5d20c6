import { create } from "@bufbuild/protobuf";
import {
  attempt,
  EffectFailed,
  pause,
  type StoredRecord,
  streamState,
  type Task,
} from "@ringwall/actor";
import { callService, Operations } from "@ringwall/bus";
import {
  ALL_PARTITIONS,
  partitionOf,
  type RegistryFollower,
  type RegistryReference,
} from "@ringwall/streams";
import {
  type Inputs,
  Presence,
  type PresenceMark,
  ServiceListSchema,
  type WorkloadRecord,
} from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import { READ_QUEUE } from "../reads/read-operations.ts";
import type { Registry, RegistryChange } from "../registry/registry.ts";
import type { RevocationList } from "./revocation-list.ts";
import {
  isRepaired,
  type Position,
  type Repair,
  type WorkloadJournal,
} from "./workload-journal.ts";

const RETRY_MS = 300;

const REPAIR_MESSAGES: Readonly<Record<Repair["kind"], string>> = {
  revoke: "a revoked key is back in the registry; revoking it again",
  keys: "a replaced key is back in the registry; replacing it again",
  services: "an older list of services is back in the registry; replacing it again",
  remove: "a removed workload is back in the registry; removing it again",
  expire: "an expired workload is live again in the registry; expiring it again",
};

interface RevocationDeps {
  readonly context: RegistrarContext;
  readonly registry: Registry;
  readonly follower: RegistryFollower;
  readonly list: RevocationList;
  readonly workloads: WorkloadJournal;
  /** Ends a workload's lease. */
  readonly expire: (workload: string) => void;
}

/**
 * Ends again what had ended when REGISTRY goes back to an older copy: revoked and replaced keys,
 * replaced lists of services, removed workloads and expired leases. Once REGISTRY is read, each record
 * is compared with the journals. From then on, the journals follow the registry.
 */
export class RevocationKeeper {
  readonly #deps: RevocationDeps;
  /** The remaining repairs of each restored workload, in order. */
  readonly #pending = new Map<string, Repair[]>();
  #position: Position = { revision: 0, timeMs: 0 };
  /** The journals are compared with REGISTRY once it is read and its creation time is known. */
  #read = { isCaughtUp: false, hasOrigin: false };

  constructor(deps: RevocationDeps) {
    this.#deps = deps;
  }

  /** Loads the journals, and starts serving `agent.revocations`. */
  start(): void {
    const { context, list } = this.#deps;
    const { names, tasks } = context;
    list.start();
    tasks.start(this.#readOrigin());
    const operations = new Operations({ names, context: tasks, queue: READ_QUEUE });
    operations.addDirect("agent.revocations", ({ inputs }, reply) => {
      if (!this.#isCompared || this.#pending.size > 0) {
        const message = "the registrar is still applying revocations to the registry; try again";
        reply({ error: { code: "unavailable", message } });
        return;
      }
      const takeOverTimes = this.#takeOverTimes();
      reply({ unknown: inputs.map((each) => this.#isUnknown(each, takeOverTimes)) });
    });
    operations.open();
  }

  /** Call for each REGISTRY record, with the change that it made. */
  record(stored: StoredRecord, change?: RegistryChange): void {
    const { sequence: revision, timeUnixMs } = stored;
    if (revision > 0) this.#position = { revision, timeMs: Math.trunc(timeUnixMs) };
    if (change !== undefined) this.changed(change);
    if (this.#read.isCaughtUp) this.#deps.list.markWatched(timeUnixMs);
  }

  /** Call for each change of a workload that no record made. */
  changed(change: RegistryChange): void {
    const { list, expire } = this.#deps;
    const { id, before, after } = change;
    list.changed(change, this.#isCompared);
    if (!this.#isCompared) return;
    const repairs = this.#pending.get(id);
    const record = (after ?? before)?.record;
    if (repairs === undefined && after !== undefined && list.isUndoneBy(after)) {
      this.#startRepairs(id, [{ kind: "revoke" }]);
    } else if (repairs === undefined && record !== undefined) {
      this.#journal(record, after === undefined);
    } else if (record?.presence === Presence.EXPIRED && repairs?.at(-1)?.kind === "expire") {
      // The lease began again with the restored record, and would make the workload live.
      expire(id);
    }
  }

  /** Saves the revocation list. Call it at the end of each step. */
  save(): void {
    if (this.#deps.list.save()) this.#compare();
  }

  /** REGISTRY is read to its end. */
  caughtUp(): void {
    this.#read.isCaughtUp = true;
    this.#compare();
  }

  /** REGISTRY was recreated or rolled back. */
  lost(): void {
    this.#pending.clear();
    this.#position = { revision: 0, timeMs: 0 };
    this.#read = { isCaughtUp: false, hasOrigin: false };
    this.#deps.context.tasks.start(this.#readOrigin());
  }

  get #isCompared(): boolean {
    return this.#read.isCaughtUp && this.#read.hasOrigin;
  }

  *#readOrigin(): Task<void> {
    for (const read = this.#read; read === this.#read; yield* pause(RETRY_MS)) {
      const state = yield* attempt(streamState("REGISTRY"));
      if (state instanceof EffectFailed || read !== this.#read) continue;
      this.#deps.workloads.origin = String(state.createdUnixNs);
      read.hasOrigin = true;
      this.#compare();
      return;
    }
  }

  #compare(): void {
    if (!this.#isCompared) return;
    const { registry, list, workloads } = this.#deps;
    workloads.journal.load();
    for (const stored of registry.workloads()) {
      const { record } = stored;
      if (this.#pending.has(record.id)) continue;
      const repairs = workloads.repairsOf(record, (position) => this.#isLost(position));
      const endsKeys = repairs.some(({ kind }) => kind !== "expire" && kind !== "services");
      if (!endsKeys && list.isUndoneBy(stored)) repairs.unshift({ kind: "revoke" });
      const open = repairs.filter((repair) => !isRepaired(record, repair));
      if (open.length > 0) this.#startRepairs(record.id, open);
      else this.#journal(record, false);
    }
  }

  #journal(record: WorkloadRecord, isRemoved: boolean): void {
    const { workloads, registry, follower } = this.#deps;
    workloads.record(record, isRemoved, this.#position, registry.size, follower);
  }

  #startRepairs(workload: string, repairs: Repair[]): void {
    const { outbox, tasks } = this.#deps.context;
    for (const { kind } of repairs) outbox.log("warn", REPAIR_MESSAGES[kind], { workload });
    this.#pending.set(workload, repairs);
    tasks.start(this.#repair(workload, repairs));
  }

  /**
   * Makes each repair, retrying until the registry shows it. A request is conditional on the record's
   * revision, and a workload that gets other keys in the meantime has joined again and is left alone.
   */
  *#repair(workload: string, repairs: Repair[]): Task<void> {
    const { context, registry, list } = this.#deps;
    const keysOf = (record: WorkloadRecord | undefined) => record?.keys.join();
    let keys = keysOf(registry.get(workload)?.record);
    while (this.#pending.get(workload) === repairs) {
      const stored = registry.get(workload);
      const [repair] = repairs;
      if (stored !== undefined && repair !== undefined && isRepaired(stored.record, repair)) {
        repairs.shift();
        keys = keysOf(stored.record);
      } else if (stored === undefined || repair === undefined || keysOf(stored.record) !== keys) {
        this.#pending.delete(workload);
        if (stored) this.#journal(stored.record, false);
      } else {
        const revision = BigInt(stored.sequence);
        const revokedKeys = list.keysOf(workload);
        const marks = [{ workload, revision, revokedKeys, ...markOf(repair, stored.record) }];
        const place = { partition: partitionOf(workload) };
        yield* attempt(callService(context.names, "workload.presence", { marks }, place));
        yield* pause(RETRY_MS);
      }
    }
  }

  #isLost(position: RegistryReference): boolean {
    const { registry, follower } = this.#deps;
    const isBeyond = position.registryRevision > BigInt(registry.revision);
    return isBeyond || follower.takeovers.verify(position, follower.consistentRevision) !== "kept";
  }

  /**
   * Returns whether the inputs reference a lost part of REGISTRY that may contain revocations
   * missing from the list. The restored copy reaches at least to its last partition takeover, so the
   * list must have no gap from then until the lost record.
   */
  #isUnknown(inputs: Inputs, takeOverTimes: readonly number[]): boolean {
    if (!this.#isLost(inputs)) return false;
    const lostMs = Number(inputs.registryTimeUnixMs);
    const copiedMs = takeOverTimes.findLast((timeMs) => timeMs < lostMs);
    return copiedMs === undefined || !this.#deps.list.wasWatching(copiedMs, lostMs);
  }

  /** Returns the times of all partition takeovers in REGISTRY, in ascending order. */
  #takeOverTimes(): number[] {
    return ALL_PARTITIONS.flatMap((partition) => {
      const stored = this.#deps.registry.owner(partition);
      return stored === undefined ? [] : [...stored.owner.claims, stored.place];
    })
      .map(({ timeUnixMs }) => Number(timeUnixMs))
      .sort((a, b) => a - b);
  }
}

function markOf(
  repair: Repair,
  { presence }: WorkloadRecord,
): Partial<Omit<PresenceMark, "$typeName">> {
  if (repair.kind === "keys") {
    return { presence, keys: [...repair.keys], retiredKeys: [...repair.retired] };
  }
  if (repair.kind === "services") {
    const list = { patterns: [...repair.patterns], setUnixMs: BigInt(repair.setMs) };
    return { presence, allowedServices: create(ServiceListSchema, list) };
  }
  const { kind } = repair;
  return { presence: Presence.EXPIRED, revoke: kind !== "expire", remove: kind === "remove" };
}
