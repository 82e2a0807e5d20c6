import {
  count,
  type FilterableWorkload,
  type FlowEnds,
  type FlowRequest,
  leftOutText,
  type OtherDenials,
  partWordNotes,
} from "@ringwall/client";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import type { Out } from "../../../output/out.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** Says on stderr which words were read as part of an id, and how many workloads were left out. */
export function explainFilters(
  out: Out,
  { selector, peer }: FlowEnds,
  known: readonly FilterableWorkload[],
  leftOut = 0,
): void {
  const notes = [selector, peer].flatMap((text) =>
    partWordNotes(text, known, { areIdsExact: true }),
  );
  for (const note of new Set(notes)) out.note(note);
  if (leftOut > 0) out.warn(leftOutText(leftOut));
}

type OtherDenialsJson = { readonly command: string } & (
  | { readonly flows: number; readonly withoutEvidence: number }
  | { readonly error: string }
);

/** Converts the other direction's denials to JSON, each with the command that lists them. */
export function otherDenialsJson(found: readonly OtherDenials[]): OtherDenialsJson[] {
  return found.map(({ request, ...rest }) => ({ command: commandOf(request), ...rest }));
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
      out.note([`  ${commandOf(each.request)}`]);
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
