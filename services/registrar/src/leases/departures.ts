import { attempt, pause, type Task, TaskQueue } from "@ringwall/actor";
import { backoffMs } from "@ringwall/basics";
import { callService } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { Presence } from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import { forgetHost } from "../enrolment/forget-host.ts";
import { isLeaving } from "../enrolment/workload-key.ts";
import type { Registry } from "../registry/registry.ts";
import type { StoredWorkload } from "../registry/stored-workload.ts";

const CONCURRENCY = 16;
const RETRY_MS = 250;
const RETRY_CAP_MS = 5000;

/**
 * Removes the disposable hosts that have expired. They are no peers any more, so their labels can go
 * first. Their records keep other machines from taking their ids until then.
 */
export class Departures {
  readonly #context: RegistrarContext;
  readonly #registry: Registry;
  readonly #queue: TaskQueue;
  /** The hosts that have a task. */
  readonly #pending = new Set<string>();
  /** True while this instance keeps the leases. */
  isActive = false;

  constructor(context: RegistrarContext, registry: Registry) {
    this.#context = context;
    this.#registry = registry;
    this.#queue = new TaskQueue(context.tasks, CONCURRENCY);
  }

  /** Starts to remove a workload, if it is leaving. */
  check(id: string): void {
    if (this.#pending.has(id) || this.#leaving(id) === undefined) return;
    this.#pending.add(id);
    this.#queue.add(() => this.#remove(id, 0));
  }

  #leaving(id: string): StoredWorkload | undefined {
    const stored = this.isActive ? this.#registry.get(id) : undefined;
    return stored && isLeaving(stored.record) ? stored : undefined;
  }

  *#remove(id: string, attempts: number): Task<void> {
    const { names, outbox, tasks } = this.#context;
    const machine = this.#leaving(id)?.record.disposable?.machine;
    if (machine === undefined) {
      this.#pending.delete(id);
      return;
    }
    const { error } = yield* forgetHost(this.#context, this.#registry, id, { machine });
    const stored = this.#leaving(id);
    if (error !== undefined && attempts === 0) {
      const fields = { workload: id, reason: error.message };
      outbox.log("warn", "a disposable host has left, but stays registered for now", fields);
    } else if (error === undefined && stored?.record.disposable?.machine === machine) {
      const revision = BigInt(stored.sequence);
      const marks = [{ workload: id, revision, presence: Presence.EXPIRED, remove: true }];
      const place = { partition: partitionOf(id) };
      yield* attempt(callService(names, "workload.presence", { marks }, place));
    }
    tasks.start(this.#repeat(id, attempts));
  }

  /** Only the registry shows whether the removal has succeeded. */
  *#repeat(id: string, attempts: number): Task<void> {
    yield* pause(backoffMs(attempts, RETRY_MS, RETRY_CAP_MS));
    this.#queue.add(() => this.#remove(id, attempts + 1));
  }
}
