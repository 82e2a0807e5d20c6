import { count } from "@ringwall/basics";
import type { CommitTrace } from "./commit-trace.ts";

/** Shown with a trace whose `isExact` is false. */
export const INEXACT_TRACE_TEXT =
  "the records of this rollout were trimmed or written late, so its hosts and times may be " +
  "incomplete or belong to later changes";

/** Describes a commit's rollout in a few words. */
export function rolloutText({ rollout, workloads, isExact }: CommitTrace): string {
  const { state, hosts, acked } = rollout;
  const progress = `${acked} of ${count(hosts, "host")}`;
  // Without the commit's own records, the gateways may have counted the whole fleet.
  if (!isExact && state === "converged") return "on every host";
  if (!isExact && hosts > acked && (state === "offline" || state === "under-way"))
    return `${count(hosts - acked, "host")} may lack it`;
  switch (state) {
    case "converged":
      if (hosts > 0) return count(hosts, "host");
      return workloads.length === 0 ? "changed no host's policy" : "affects no current host";
    case "offline":
      return `${progress}; ${hosts - acked} offline`;
    case "under-way":
      return hosts === acked ? "policies are still being computed" : progress;
    case "held":
      return "the control plane is held";
    case "unknown":
      return "unknown, because no agent-gateway answers";
  }
}

/** Progress and timing of one stage of a commit's rollout. */
export interface Hop {
  readonly hop: "rendered" | "versioned" | "acked";
  readonly done: number;
  readonly of: number;
  /** Milliseconds from storing the commit to the first completion; null if there is none yet. */
  readonly firstMs: number | null;
  readonly lastMs: number | null;
  /** Milliseconds since the previous stage ended; null while either stage is incomplete. */
  readonly tookMs: number | null;
}

/** Returns the stages of a rollout. Workloads that were removed since do not count. */
export function computeHops(trace: CommitTrace): readonly Hop[] {
  const workloads = trace.workloads.filter(({ isRemoved }) => !isRemoved);
  const acked = workloads.map(({ ackedUnixMs }) => ackedUnixMs).filter((at) => at > 0);
  const hops: Hop[] = [];
  const add = (hop: Hop["hop"], times: readonly number[], of: number, done = times.length) => {
    const after = times.map((at) => at - trace.storedUnixMs);
    const lastMs = after.length === 0 ? null : after.reduce((a, b) => Math.max(a, b));
    const before = hops.length === 0 ? 0 : (hops.at(-1)?.lastMs ?? null);
    const complete = times.length === of && lastMs !== null && before !== null;
    hops.push({
      hop,
      done,
      of,
      firstMs: after.length === 0 ? null : after.reduce((a, b) => Math.min(a, b)),
      lastMs,
      // The stages' times come from several clocks.
      tookMs: complete ? Math.max(0, lastMs - before) : null,
    });
  };
  add("rendered", trace.renderedUnixMs > 0 ? [trace.renderedUnixMs] : [], 1);
  add("versioned", trace.versionedUnixMs > 0 ? [trace.versionedUnixMs] : [], 1);
  add("acked", acked, workloads.length, workloads.filter(({ hasAcked }) => hasAcked).length);
  return hops;
}
