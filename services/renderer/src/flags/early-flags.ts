import { attempt, type Task, yieldToMailbox } from "@ringwall/actor";
import {
  type Configuration,
  effectiveWorkload,
  type InventoryIndex,
  indexInventory,
  type WorkloadSpec,
} from "@ringwall/policy";
import type { CommitPosition } from "@ringwall/streams";
import type { RendererContext } from "../context.ts";
import { FLAGS_PER_REQUEST, requestFlags } from "./request-flags.ts";

/** The longest time for which a render waits for early flags. */
const MAX_WAIT_MS = 100;

/**
 * Requests the `enforced` flags of new workloads before they are rendered. A flag that arrives after
 * the render takes a second one, which would interrupt a rest. Nothing depends on these requests:
 * `FlagSender` requests every flag that is still missing.
 */
export class EarlyFlags {
  readonly #context: RendererContext;
  readonly #indexes = new WeakMap<Configuration["inventory"], InventoryIndex>();
  /** What the last render used, unless the configuration may have changed since. */
  #rendered: { readonly configuration: Configuration; readonly at: CommitPosition } | undefined;
  /** The workloads whose flags the next render should wait for. */
  readonly #awaited = new Set<string>();
  /** The workloads for each partition's next request. A partition with an entry has a running task. */
  readonly #queues = new Map<number, string[]>();
  #deadlineMs: number | undefined;

  constructor(context: RendererContext) {
    this.#context = context;
  }

  /** Lets the configuration of a finished render decide which new workloads are enforced. */
  resume(configuration: Configuration, at: CommitPosition): void {
    this.#rendered = { configuration, at };
  }

  /** Call when the configuration may have changed. A wrong flag would keep a workload enforced. */
  suspend(): void {
    this.#rendered = undefined;
    this.#awaited.clear();
  }

  /** Leaves the awaited flags to `FlagSender`, because a render begins. */
  reset(): void {
    this.#awaited.clear();
    this.#deadlineMs = undefined;
  }

  /** Stops waiting for a workload whose record has changed. True if it was the last one. */
  settle(id: string): boolean {
    return this.#awaited.delete(id) && this.#awaited.size === 0;
  }

  /** Requests the flag of a new workload, if it will be enforced. */
  request(partition: number, workload: WorkloadSpec, trace: string | undefined): void {
    if (workload.enforced || !this.#willBeEnforced(workload)) return;
    this.#awaited.add(workload.id);
    const queue = this.#queues.get(partition);
    if (queue !== undefined) queue.push(workload.id);
    else this.#context.tasks.start(this.#send(partition, [workload.id], trace));
  }

  /** Returns how much longer a render that is due should wait. */
  waitMs(nowMs: number): number {
    if (this.#awaited.size === 0) return 0;
    this.#deadlineMs ??= nowMs + MAX_WAIT_MS;
    return Math.max(0, Math.ceil(this.#deadlineMs - nowMs));
  }

  #willBeEnforced(workload: WorkloadSpec): boolean {
    // A container's mode also depends on its host, which may have changed since the render.
    if (this.#rendered === undefined || workload.container !== undefined) return false;
    const { configuration } = this.#rendered;
    const index = this.#indexes.get(configuration.inventory) ?? indexInventory(configuration);
    this.#indexes.set(configuration.inventory, index);
    return effectiveWorkload(index, workload).mode === "enforced";
  }

  *#send(partition: number, queue: string[], trace: string | undefined): Task<void> {
    this.#queues.set(partition, queue);
    // Records that have already arrived share the request.
    yield* yieldToMailbox();
    while (queue.length > 0 && this.#rendered !== undefined) {
      const ids = new Set(queue.splice(0, FLAGS_PER_REQUEST));
      const workloads = [...ids].filter((id) => this.#awaited.has(id));
      const request = { workloads, enforced: true, at: this.#rendered.at, trace };
      if (workloads.length > 0)
        yield* attempt(requestFlags(this.#context.names, partition, request));
    }
    this.#queues.delete(partition);
  }
}
