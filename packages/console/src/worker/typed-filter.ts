import { parseFilter, passesFilter, type WorkloadFilter } from "@ringwall/client";
import { NotKnown } from "./fact.ts";
import type { Member } from "./picture.ts";

/** Maximum number of workloads in a list or matrix. */
export const MOST_AT_ONCE = 25_000;

/** A filter parsed from possibly incomplete input. */
export interface TypedFilter {
  /** The valid prefix of the input. Empty matches all workloads. */
  readonly text: string;
  readonly filter: WorkloadFilter;
  /** The parse error for the remaining input. Empty if there is none. */
  readonly problem: string;
}

const EVERYBODY: WorkloadFilter = { selector: {}, words: [], without: [] };

/** Parses a filter as the user types, dropping trailing terms until the rest is valid. */
export function readFilter(text: string): TypedFilter {
  try {
    return { text, filter: parseFilter(text), problem: "" };
  } catch (error) {
    const problem = error instanceof Error ? error.message : String(error);
    const whole = text.replace(/\s*\S*$/, "");
    if (whole === text || whole === "") return { text: "", filter: EVERYBODY, problem };
    return { ...readFilter(whole), problem };
  }
}

/** Returns the members that match a filter. */
export function passing<Each extends Member>(
  members: readonly Each[],
  filter: WorkloadFilter,
): Each[] {
  return members.filter((member) => passesFilter(filter, member));
}

/** Throws NotKnown `too-large` if the count exceeds `MOST_AT_ONCE`. */
export function checkFew(workloads: number): void {
  if (workloads <= MOST_AT_ONCE) return;
  const [many, most] = [workloads, MOST_AT_ONCE].map((each) => each.toLocaleString("en"));
  throw new NotKnown({
    kind: "too-large",
    message: `${many} workloads match; the console shows at most ${most}.`,
    hint: "Narrow the filter, for example with env=prod role=web.",
  });
}
