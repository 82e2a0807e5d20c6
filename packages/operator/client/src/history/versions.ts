import type { HistoryEntry } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";
import { ALL_TIME, isInRange, type TimeRange } from "./time-range.ts";

/** A workload's policy versions, newest first. */
export interface VersionList {
  readonly entries: readonly HistoryEntry[];
  /** True if the limit left out versions of the range. */
  readonly more: boolean;
  /** Set if the range may have had older versions, which the control plane no longer lists. */
  readonly gapText?: string;
}

/** Lists a workload's policy versions within a range. */
export async function listVersions(
  operator: Operator,
  workload: string,
  limit: number,
  range: TimeRange = ALL_TIME,
): Promise<VersionList> {
  // 0 asks for every version that is kept. Each costs a diff, so avoid that where possible.
  const wanted = Number.isFinite(range.untilMs) || limit >= 2 ** 31 ? 0 : limit + 1;
  const { entries: kept } = unwrapResponse(
    "policy.history",
    await operator.call("policy.history", { workload, limit: wanted }),
  );
  const entries = kept.filter(({ timeUnixMs }) => isInRange(range, timeUnixMs));
  if (entries.length > limit) return { entries: entries.slice(0, limit), more: true };
  const oldest = kept.at(-1);
  if (oldest !== undefined && (oldest.fromVersion === 0n || oldest.timeUnixMs < range.sinceMs))
    return { entries, more: false };
  const which = oldest === undefined ? "earlier versions" : `versions before ${oldest.version}`;
  return { entries, more: false, gapText: `${which} are no longer kept` };
}
