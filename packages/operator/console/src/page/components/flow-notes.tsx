import type { FlowGaps } from "../../shared/flows.ts";
import type { Problem } from "../../shared/queries.ts";
import { link } from "../client.ts";
import { formatCount } from "./numbers.ts";
import { ProblemNote } from "./problem.tsx";
import { WorkloadLink } from "./view-link.tsx";

const minutes = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "short" });

/** Warns of gaps in the flow data, and lists them on request. Renders nothing without gaps. */
export function GapNote({ gaps: { workloads, total, listed } }: { readonly gaps: FlowGaps }) {
  if (workloads === 0) return null;
  return (
    <details class="note warn gaps">
      <summary>
        Flow data is incomplete for {formatCount(workloads, "workload")}: there may have been
        traffic that is not shown.
      </summary>
      <ul>
        {listed.map(({ workload, reason, fromUnixMs, untilUnixMs }) => (
          <li key={`${workload} ${fromUnixMs} ${reason}`}>
            <WorkloadLink id={workload} />: {reason}{" "}
            <span class="caption">
              {minutes.format(fromUnixMs)} to {minutes.format(untilUnixMs)}
            </span>
          </li>
        ))}
        {total > listed.length ? (
          <li>and {formatCount(total - listed.length, "more gap")}</li>
        ) : null}
      </ul>
    </details>
  );
}

/** Warns of the deleted workloads that the filters cannot test. Renders nothing without any. */
export function LeftOutNote({ workloads }: { readonly workloads: number }) {
  if (workloads === 0) return null;
  return (
    <p class="note warn left-out">
      Left out: {formatCount(workloads, "deleted workload")} to which the filter cannot be applied.
      Filter by labels or id to include deleted workloads.
    </p>
  );
}

/** Says why no flows arrive. */
export function flowOutageText(): string {
  const isConnected = link.value?.state === "live";
  return `Flow data is unavailable: ${isConnected ? "the flow-keeper is not responding" : "the control plane is unreachable"}.`;
}

/** Shown in place of flows that could not be loaded. */
export function FlowProblem({ problem }: { readonly problem: Problem }) {
  const texts: Partial<Record<Problem["kind"], Omit<Problem, "kind">>> = {
    denied: { message: "Your role may not see flows.", hint: "Flows need the role observer." },
    unavailable: {
      message: flowOutageText(),
      hint: "The console keeps trying.",
    },
  };
  return <ProblemNote problem={{ ...problem, ...texts[problem.kind] }} />;
}
