import { attempt, EffectFailed, type Task, waitForSignal } from "@ringwall/actor";
import type { RendererContext } from "../context.ts";
import type { RenderGate } from "../held/render-gate.ts";
import type { LogWriter } from "../log/log-writer.ts";
import type { EnforcedFlags } from "./enforced-flags.ts";
import { type FlagRequest, requestFlags } from "./request-flags.ts";

interface FlagSenderDeps {
  readonly context: RendererContext;
  readonly flags: EnforcedFlags;
  readonly gate: RenderGate;
  readonly writer: LogWriter;
}

/**
 * Asks the registrars for the pending changes of `enforced` flags, while this instance is the writer. Each
 * partition of REGISTRY has a task of its own, so one without a registrar delays no other.
 */
export class FlagSender {
  readonly #deps: FlagSenderDeps;
  /** The partitions with a running task. */
  readonly #sending = new Set<number>();
  /** Trace context of the last render. */
  trace: string | undefined;

  constructor(deps: FlagSenderDeps) {
    this.#deps = deps;
  }

  /** Call when a request may have become due in any partition. */
  wakeAll(): void {
    for (const partition of [...this.#deps.flags.partitions]) this.#start(partition);
  }

  /** Call when a partition's pending changes are other ones. */
  wake(partition: number): void {
    this.#deps.context.tasks.signal(signalOf(partition));
    this.#start(partition);
  }

  #start(partition: number): void {
    if (!this.#sending.has(partition)) this.#deps.context.tasks.start(this.#send(partition));
  }

  #next(partition: number): Omit<FlagRequest, "trace"> | undefined {
    const { flags, gate, writer } = this.#deps;
    const maySend = writer.isLoaded && gate.reason === undefined;
    return maySend ? flags.nextRequest(partition, writer.written) : undefined;
  }

  *#send(partition: number): Task<void> {
    const { names, outbox, options } = this.#deps.context;
    this.#sending.add(partition);
    for (let order = this.#next(partition); order !== undefined; order = this.#next(partition)) {
      const problem = yield* attempt(
        requestFlags(names, partition, { ...order, trace: this.trace }),
      );
      if (problem instanceof EffectFailed) {
        outbox.count("ringwall_mark_failures_total", { reason: problem.code });
      } else if (problem !== undefined) {
        const message = `cannot record in the registry which hosts are enforced: ${problem}`;
        outbox.log("warn", message, { partition });
      }
      // Wait until the registry shows the change, or a retry is due.
      if (this.#next(partition)?.workloads[0] === order.workloads[0])
        yield* waitForSignal(signalOf(partition), options.retryMs);
    }
    this.#sending.delete(partition);
  }
}

function signalOf(partition: number): string {
  return `flags.${partition}`;
}
