import type { FlowsAnswer } from "../../shared/matrix.ts";
import type { QueryState } from "../client.ts";
import { flowOutageText } from "../components/flow-notes.tsx";
import { formatCount } from "../components/numbers.ts";

/** Legend for the flow marks, or the reason why there are none. */
export function FlowLegend({ of }: { readonly of: QueryState<FlowsAnswer> | undefined }) {
  if (of === undefined) {
    return <span>Flow data is shown for groups, not for individual workloads.</span>;
  }
  const { answer, problem } = of;
  if (problem?.kind === "unavailable") return <span>{flowOutageText()}</span>;
  if (problem !== undefined) return <span>Flow data is unavailable: {problem.message}.</span>;
  if (answer === undefined) return <span>Loading flow data …</span>;
  const { cells, strangers, departed = 0, isWhole, missing } = answer;
  const outside = answer.outbound?.outside.length ?? 0;
  if (cells.size === 0 && strangers + outside + departed === 0) {
    return <span>No flows between these groups were recorded in the last 24 hours.</span>;
  }
  return (
    <>
      <span>
        Last 24 hours: <b class="seen used">✓</b> allowed and seen
      </span>
      {isWhole ? (
        <span>
          <b class="seen unused">∅</b> allowed and never seen
        </span>
      ) : (
        <span>
          {missing === 0
            ? "Flow data is truncated"
            : `Flow data is incomplete for ${formatCount(missing, "host")}`}
          : unmarked cells may have had traffic
        </span>
      )}
      <span>
        <b class="seen denied">✕</b> seen and not allowed
      </span>
      {strangers === 0 ? null : <span>{formatCount(strangers, "source")} not in any row</span>}
      {departed === 0 ? null : (
        <span>{formatCount(departed, "denied connection")} of workloads that are gone</span>
      )}
      {outside === 0 ? null : <span>denied calls to the outside are on the map</span>}
    </>
  );
}
