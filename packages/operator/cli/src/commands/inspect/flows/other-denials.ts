import { OperatorError } from "@ringwall/basics";
import { count, type FilterableWorkload, flowRowKey, otherDirectionEnds } from "@ringwall/client";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import type { Out } from "../../../output/out.ts";
import type { Session } from "../../../session.ts";
import { type FlowRequest, readFilteredFlows, readFilterFleet } from "./filtered-flows.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** Denials that a list leaves out, because they were recorded in the other direction. */
export type OtherDenials = { readonly command: string } & (
  | { readonly flows: number; readonly withoutEvidence: number }
  | { readonly error: string }
);

/** Counts the rows that `--not-allowed` has in the other direction. Undefined without that option. */
export async function countOtherDenials(
  session: Session,
  request: FlowRequest,
  fleet: readonly FilterableWorkload[],
): Promise<OtherDenials[] | undefined> {
  if (!request.onlyNotAllowed) return undefined;
  const found: OtherDenials[] = [];
  for (const ends of otherDirectionEnds(request)) {
    const other = { ...request, ...ends, outbound: !request.outbound };
    const command = commandOf(other);
    try {
      const known = fleet.length > 0 ? fleet : await readFilterFleet(session, other);
      const { workloads, missing, leftOut } = await readFilteredFlows(session, other, known);
      found.push({
        command,
        flows: workloads.reduce((sum, { flows }) => sum + new Set(flows.map(flowRowKey)).size, 0),
        withoutEvidence: new Set([...missing.map(({ workload }) => workload), ...leftOut]).size,
      });
    } catch (error) {
      if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
      return [...found, { command, error: error.message }];
    }
  }
  return found;
}

/** Warns of the other direction's denials on stderr, unless there are certainly none. */
export function warnOfOtherDenials(
  out: Out,
  { outbound }: FlowRequest,
  found: readonly OtherDenials[] = [],
): void {
  const direction = outbound ? "inbound" : "outbound";
  for (const each of found) {
    if ("error" in each) out.warn(`the ${direction} denials are not known: ${each.error}`);
    else if (each.flows > 0) {
      out.warn(
        `this list leaves out ${count(each.flows, `${direction} flow`)} that no rule allows:`,
      );
      out.note([`  ${each.command}`]);
    }
  }
  const empty = found.flatMap((each) => ("flows" in each && each.flows === 0 ? [each] : []));
  const gaps = Math.max(0, ...empty.map(({ withoutEvidence }) => withoutEvidence));
  if (gaps > 0 && empty.length === found.length) {
    const workloads = count(gaps, "workload");
    out.note(`no ${direction} denial is recorded, but that data is incomplete for ${workloads}`);
  }
}

function commandOf({ selector, workload, peer, port, outbound, windowMs }: FlowRequest): string {
  const options = Object.entries({ workload, peer, port, since: sinceText(windowMs) });
  return [
    "ringwall flows",
    ...(selector === "" ? [] : [quoteShellWord(selector)]),
    ...(outbound ? ["--outbound"] : []),
    "--not-allowed",
    ...options.flatMap(([name, text]) => (text === "" ? [] : `--${name} ${quoteShellWord(text)}`)),
  ].join(" ");
}

/** Formats a value of `--since`. Empty for the default. */
function sinceText(windowMs: number): string {
  if (windowMs === DAY_MS) return "";
  if (windowMs % DAY_MS === 0) return `${windowMs / DAY_MS}d`;
  return windowMs % HOUR_MS === 0 ? `${windowMs / HOUR_MS}h` : `${Math.ceil(windowMs / 60_000)}m`;
}
