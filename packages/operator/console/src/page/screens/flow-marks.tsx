import type { Cell, FlowCounts } from "../../shared/matrix.ts";
import { formatNumber } from "../components/numbers.ts";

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
