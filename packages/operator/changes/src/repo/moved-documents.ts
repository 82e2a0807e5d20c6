import type { Content, LiveTrees, Plan } from "@ringwall/declared";
import { readDocument } from "@ringwall/policy";
import { effectiveContent, fileAt, splitKey } from "../owners/file-keys.ts";

/**
 * Returns the deletions that change no policy: the document was hidden, stays in effect from the
 * other layer, or is added again under another name.
 */
export function findMovedDocuments(live: LiveTrees, { puts, deletes }: Plan): string[] {
  if (deletes.length === 0) return [];
  const after = { core: new Map(live.core), environment: new Map(live.environment) };
  for (const { layer, path } of deletes.map(splitKey)) after[layer].delete(path);
  for (const { layer, path, content } of puts) after[layer].set(path, content);
  const added = new Set(puts.map(({ path }) => path).filter((it) => !effectiveContent(live, it)));
  const arrivals = new Map<string | undefined, number>();
  for (const path of added) {
    const meaning = meaningOf(path, effectiveContent(after, path));
    arrivals.set(meaning, (arrivals.get(meaning) ?? 0) + 1);
  }
  return deletes.filter((key) => {
    const { path } = splitKey(key);
    const content = fileAt(live, key);
    if (effectiveContent(live, path) !== content) return true;
    const meaning = meaningOf(path, content);
    if (meaning === undefined) return false;
    const remaining = effectiveContent(after, path);
    if (remaining !== undefined) return meaningOf(path, remaining) === meaning;
    const free = arrivals.get(meaning) ?? 0;
    arrivals.set(meaning, free - 1);
    return free > 0;
  });
}

/** Returns a document without its name, its notes and its layout; undefined if it is invalid. */
export function meaningOf(path: string, content: Content | undefined): string | undefined {
  const { document } = readDocument(content?.text() ?? "", path);
  if (document === undefined) return undefined;
  const { name: _, description: __, ...rest } = { description: "", ...document.spec };
  return JSON.stringify([document.kind, rest]);
}
