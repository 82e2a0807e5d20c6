import { count } from "@ringwall/basics";
import { type FilterableWorkload, type FilterWord, matchesWord } from "./filter-terms.ts";
import { type FilterTerm, matchesFilter, parseFilter } from "./workload-filter.ts";

/**
 * Returns a note for each term that is read as part of an id and may be meant otherwise: `!word`
 * if it excludes a workload, and with `areIdsExact` any word. Throws OperatorError `usage`.
 */
export function partWordNotes(
  text: string,
  fleet: readonly FilterableWorkload[],
  { areIdsExact = false } = {},
): string[] {
  const filter = parseFilter(text, fleet, { areIdsExact });
  return filter.terms.flatMap((term) => {
    if (term.absentLabel !== undefined || !(term.isNegated || areIdsExact)) return [];
    const others = { ...filter, terms: filter.terms.filter((each) => each !== term) };
    const found = fleet.filter(
      (each) => term.words.some((word) => isPartOf(word, each.id)) && matchesFilter(others, each),
    );
    const [first] = found;
    return first === undefined ? [] : [noteOf(term, found.length, first.id)];
  });
}

function isPartOf(word: FilterWord, id: string): boolean {
  if (word.kind !== "part" || word.id === id) return false;
  return matchesWord(word, { id, labels: {}, mode: "", state: "" });
}

function noteOf({ text, isNegated, words }: FilterTerm, workloads: number, id: string): string {
  const found = workloads === 1 ? id : `${id} and ${count(workloads - 1, "other")}`;
  const read = `"${text}" is read as part of an id, and ${isNegated ? "excludes" : "matches"} ${found}`;
  if (!isNegated) return `${read}; only the whole id of a known workload is exact`;
  return words.length > 1 ? read : `${read}; for "has no such label", write '${text.slice(1)}!=*'`;
}
