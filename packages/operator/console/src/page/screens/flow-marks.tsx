import type { Cell, FlowCounts, FlowsAnswer } from "../../shared/matrix.ts";
import type { QueryState } from "../client.ts";
import { formatCount, formatNumber } from "../components/numbers.ts";

/** Marks a matrix cell by its observed flows: used, unused, or seen although not allowed. */
export interface FlowMark {
  readonly tone: "used" | "unused" | "denied";
  readonly sign: string;
  readonly caption: string;
}

/**
 * Returns a cell's mark. A cell without flows is marked only if it is allowed and the flow data is
 * complete.
 */
export function flowMark(
  verdict: Cell["verdict"],
  seen: FlowCounts | undefined,
  isWhole: boolean,
): FlowMark | undefined {
  if (seen?.deniedAtSource) {
    const inbound = seen.notAllowed === 0 ? "" : `, ${formatNumber(seen.notAllowed)} inbound`;
    const caption = `${formatNumber(seen.deniedAtSource)} not allowed outbound${inbound}`;
    return { tone: "denied", sign: "✕", caption };
  }
  if (seen !== undefined && seen.notAllowed > 0) {
    return { tone: "denied", sign: "✕", caption: `${formatNumber(seen.notAllowed)} not allowed` };
  }
  if (seen !== undefined) return { tone: "used", sign: "✓", caption: "seen" };
  const isAllowed = verdict === "all" || verdict === "some";
  return isAllowed && isWhole ? { tone: "unused", sign: "∅", caption: "never seen" } : undefined;
}

/** Legend for the flow marks, or the reason why there are none. */
export function FlowLegend({ of }: { readonly of: QueryState<FlowsAnswer> | undefined }) {
  if (of === undefined) {
    return <span>Flow data is shown for groups, not for individual workloads.</span>;
  }
  const { answer, problem } = of;
  if (problem?.kind === "unavailable") {
    return <span>Flow data is unavailable: the flow-keeper is not responding.</span>;
  }
  if (problem !== undefined) return <span>Flow data is unavailable: {problem.message}.</span>;
  if (answer === undefined) return <span>Loading flow data …</span>;
  const { cells, strangers, isWhole, missing } = answer;
  const outside = answer.outbound?.outside.length ?? 0;
  if (cells.size === 0 && strangers === 0 && outside === 0) {
    return <span>No flows were recorded in the last 24 hours.</span>;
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
      {outside === 0 ? null : <span>denied calls to the outside are on the map</span>}
    </>
  );
}
