import { childTrace, type SpanEffect, type StepClock } from "@ringwall/actor";
import { AckStatus, type Down } from "@ringwall/wire";
import { ackLabel } from "./ack-label.ts";

/** Creates a tracing span for each traced push, from arrival to acknowledgement. */
export class PushTraces {
  readonly #workload: string;
  /** Allocated lazily, because most pushes are not traced. */
  #arrivals: WeakMap<Down, { readonly trace: string; readonly unixMs: number }> | undefined;

  constructor(workload: string) {
    this.#workload = workload;
  }

  /** Records the arrival of a push. Ignores a push without a trace. */
  startSpan(down: Down, trace: string | undefined, { wallMs }: StepClock): void {
    if (trace !== undefined) {
      this.#arrivals ??= new WeakMap();
      this.#arrivals.set(down, { trace, unixMs: wallMs });
    }
  }

  /** Returns the span for a push that is being acknowledged, or undefined if it was not traced. */
  endSpan(
    down: Down,
    status: AckStatus,
    detail: string,
    { wallMs, random }: StepClock,
  ): SpanEffect | undefined {
    const came = this.#arrivals?.get(down);
    if (came === undefined) return undefined;
    return {
      kind: "span",
      name: "agent.apply",
      trace: childTrace(came.trace, random),
      parent: came.trace,
      startUnixMs: came.unixMs,
      endUnixMs: wallMs,
      attributes: {
        "ringwall.workload": this.#workload,
        // A push for guests has one version for each of them.
        ...(down.body.case !== "guests" && { "ringwall.version": Number(down.headVersion) }),
        "ringwall.status": ackLabel(status),
      },
      ...(status === AckStatus.APPLIED ? {} : { failed: detail }),
    };
  }
}
