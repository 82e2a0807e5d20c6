import { attempt, pause, type StoredRecord, type Task } from "@ringwall/actor";
import { callService, Operations } from "@ringwall/bus";
import { ALL_PARTITIONS, partitionOf, type RegistryKey, TakeoverHistory } from "@ringwall/streams";
import { type Inputs, Presence } from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import { READ_QUEUE } from "../reads/read-operations.ts";
import type { Registry, RegistryChange } from "../registry/registry.ts";
import type { RevocationList } from "./revocation-list.ts";

const RETRY_MS = 300;

/** Revokes hosts again when REGISTRY goes back to a copy in which their keys are still valid. */
export class RevocationKeeper {
  readonly #context: RegistrarContext;
  readonly #registry: Registry;
  readonly #list: RevocationList;
  readonly #takeOvers = new TakeoverHistory();
  /** Workloads whose stored record has a revoked key. */
  readonly #pending = new Set<string>();

  constructor(context: RegistrarContext, registry: Registry, list: RevocationList) {
    this.#context = context;
    this.#registry = registry;
    this.#list = list;
  }

  /** Starts serving `agent.revocations`. `isCaughtUp` is true while REGISTRY is fully read. */
  start(isCaughtUp: () => boolean): void {
    const { names, tasks } = this.#context;
    this.#list.start();
    const operations = new Operations({ names, context: tasks, queue: READ_QUEUE });
    operations.addDirect("agent.revocations", ({ inputs }, reply) => {
      if (!isCaughtUp() || this.#pending.size > 0) {
        const message = "the registrar is still applying revocations to the registry; try again";
        reply({ error: { code: "unavailable", message } });
        return;
      }
      const takeOverTimes = this.#takeOverTimes();
      reply({ unknown: inputs.map((each) => this.#isUnknown(each, takeOverTimes)) });
    });
    operations.open();
  }

  /** Call for each REGISTRY record, after `changed`. */
  record(record: StoredRecord, key: RegistryKey | undefined): void {
    if (key?.kind === "owner") this.#takeOvers.add(record);
    this.#list.markWatched(record.timeUnixMs);
  }

  changed(change: RegistryChange): void {
    this.#list.changed(change);
    const { id, after } = change;
    if (after === undefined || !this.#list.isUndoneBy(after) || this.#pending.has(id)) return;
    const { outbox, tasks } = this.#context;
    outbox.log("warn", "a revoked key is back in the registry; revoking it again", {
      workload: id,
    });
    this.#pending.add(id);
    tasks.start(this.#revoke(id));
  }

  /** REGISTRY was recreated or rolled back. */
  lost(): void {
    this.#takeOvers.clear();
  }

  /**
   * Revokes a workload, retrying until the registry shows it. The request is conditional on the
   * record's revision, so it cannot revoke a host that has just rejoined.
   */
  *#revoke(workload: string): Task<void> {
    for (;;) {
      const stored = this.#registry.get(workload);
      if (stored === undefined || !this.#list.isUndoneBy(stored)) break;
      const revision = BigInt(stored.sequence);
      const marks = [{ workload, revision, presence: Presence.EXPIRED, revoke: true }];
      const place = { partition: partitionOf(workload) };
      yield* attempt(callService(this.#context.names, "workload.presence", { marks }, place));
      yield* pause(RETRY_MS);
    }
    this.#pending.delete(workload);
  }

  /**
   * Returns whether the inputs reference a lost part of REGISTRY that may contain revocations
   * missing from the list. The restored copy reaches at least to its last partition takeover, so the
   * list must have no gap from then until the lost record.
   */
  #isUnknown(inputs: Inputs, takeOverTimes: readonly number[]): boolean {
    const isLost =
      inputs.registryRevision > BigInt(this.#registry.revision) ||
      this.#takeOvers.contradicts(inputs);
    if (!isLost) return false;
    const lostMs = Number(inputs.registryTimeUnixMs);
    const copiedMs = takeOverTimes.findLast((timeMs) => timeMs < lostMs);
    return copiedMs === undefined || !this.#list.wasWatching(copiedMs, lostMs);
  }

  /** Returns the times of all partition takeovers in REGISTRY, in ascending order. */
  #takeOverTimes(): number[] {
    return ALL_PARTITIONS.flatMap((partition) => {
      const stored = this.#registry.owner(partition);
      return stored === undefined ? [] : [...stored.owner.claims, stored.place];
    })
      .map(({ timeUnixMs }) => Number(timeUnixMs))
      .sort((a, b) => a - b);
  }
}
