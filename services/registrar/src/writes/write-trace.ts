import { type SpanEffect, type StepClock, sampledTrace, TraceCoalescer } from "@ringwall/actor";
import type { Job } from "./job.ts";

/** The trace of one append. */
interface WriteTrace {
  /** Traceparent that its records carry. */
  readonly trace: string;
  /** Builds the append's span, given the sequence of its last record. */
  readonly span: (sequence: number, endUnixMs: number) => SpanEffect;
}

/**
 * Chooses the trace for an append: the newest of the jobs' traces, linked to the others. If the
 * jobs have none, a new trace starts with probability `ratio`. Internal writes (presence and
 * enforced flags) never start one.
 */
export function traceWrite(
  jobs: readonly Job[],
  partition: number,
  ratio: number,
  { wallMs, monotonicMs, random }: StepClock,
): WriteTrace | undefined {
  const join = new TraceCoalescer();
  for (const { trace, sinceMs } of jobs) join.add(trace, wallMs - (monotonicMs - sinceMs));
  const { parent, links, sinceUnixMs } = join.take() ?? {};
  const asked = jobs.some(({ operation: { kind } }) => kind !== "presence" && kind !== "enforced");
  const trace = sampledTrace(parent, asked ? ratio : 0, random);
  if (trace === undefined) return undefined;
  const [first] = jobs;
  const span = (sequence: number, endUnixMs: number): SpanEffect => ({
    kind: "span",
    name: "register",
    trace,
    ...(parent === undefined ? {} : { parent }),
    links: links ?? [],
    startUnixMs: sinceUnixMs ?? wallMs - (monotonicMs - (first?.sinceMs ?? monotonicMs)),
    endUnixMs,
    attributes: {
      "ringwall.workload": first?.id ?? "",
      "ringwall.workloads": new Set(jobs.map(({ id }) => id)).size,
      "ringwall.partition": partition,
      "ringwall.registry_revision": sequence,
    },
  });
  return { trace, span };
}
