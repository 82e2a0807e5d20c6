import { useEffect, useState } from "preact/hooks";
import { useQuery } from "../../client.ts";
import { Command } from "../../components/command.tsx";
import { FlowProblem, flowOutageText } from "../../components/flow-notes.tsx";
import { Loading } from "../../components/problem.tsx";
import { ExactTime } from "../../components/time.tsx";
import { viewState } from "../../view-state.ts";
import { ProgressPanel, ReadinessPanel } from "./enforcement.tsx";
import { Panel } from "./panel.tsx";
import { DeniedChart, TopDeniedPanel, UnusedRulesPanel } from "./traffic.tsx";

const REFRESH_MS = 30_000;
/** A summary replays every recorded flow, so a large fleet's is refreshed less often. */
const REFRESH_MS_PER_WORKLOAD = 30;

/** The overview's panels on enforcement and traffic. `workloads` is the size of the fleet. */
export function Dashboard({ workloads }: { readonly workloads: number }) {
  const { by = "" } = viewState.value;
  const round = useRound(
    REFRESH_MS * Math.ceil((workloads * REFRESH_MS_PER_WORKLOAD) / REFRESH_MS),
  );
  // The overview's heading already reports why the fleet could not be read.
  const { answer: progress } = useQuery("progress", { by });
  const { answer: summary, problem } = useQuery("summary", { by, round });
  if (progress === undefined) return null;
  if (summary === undefined || (problem !== undefined && problem.kind !== "unavailable")) {
    return (
      <>
        <ProgressPanel answer={progress} />
        {problem === undefined ? <Loading what="flows" /> : <FlowProblem problem={problem} />}
      </>
    );
  }
  return (
    <>
      {problem === undefined ? null : (
        <p class="note warn old-panels">
          {flowOutageText()} The panels below are from <ExactTime unixMs={summary.computedUnixMs} />
          .
        </p>
      )}
      <div class="tiles">
        <ProgressPanel answer={progress} />
        <DeniedChart answer={summary} />
        <ReadinessPanel answer={summary} />
        <TopDeniedPanel answer={summary} />
        <UnusedRulesPanel answer={summary} />
      </div>
    </>
  );
}

/** Shown in place of the dashboard while no workload is registered. */
export function FirstSteps() {
  return (
    <Panel name="first-steps" title="First steps">
      <ol class="rows">
        <li>
          Create a join token, and start an agent with it. New hosts deny nothing.
          <Command command="token create --id host-1 --labels app=shop role=web" />
        </li>
        <li>
          Let the agents record traffic, and turn it into rules.
          <Command command="suggest app=shop" />
        </li>
        <li>
          Review and apply the rules. This page then shows which groups are safe to enforce.
          <Command command="apply -f rules.yaml" />
        </li>
      </ol>
    </Panel>
  );
}

/** Returns a number that increases at intervals while the page is visible. */
function useRound(intervalMs: number): number {
  const [round, setRound] = useState(0);
  useEffect(() => {
    const advance = () => {
      if (!document.hidden) setRound((before) => before + 1);
    };
    const timer = setInterval(advance, intervalMs);
    document.addEventListener("visibilitychange", advance);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", advance);
    };
  }, [intervalMs]);
  return round;
}
