import { isJsonObject } from "./live-table.ts";
import type { VerdictMap } from "./table.ts";

/** Returns a map that sends packets on to chains. `targets` has the chain for each key. */
export function verdictMap(
  name: string,
  key: VerdictMap["key"],
  targets: ReadonlyMap<string, string>,
): VerdictMap {
  return {
    name,
    key,
    targets,
    declaration: `map ${name} { typeof ${key} : verdict; }`,
    entries: new Map(Array.from(targets, verdictEntry)),
    read: (listed) => readTarget(listed).map(verdictEntry),
  };
}

/** Returns an element of a verdict map as an entry of a `BindingSet`. */
export function verdictEntry([key, chain]: readonly [string, string]): [string, string] {
  return [key, `: goto ${chain}`];
}

/** Parses a listed element of a verdict map into its key and chain. Empty for a foreign one. */
export function readTarget(listed: unknown): [key: string, chain: string][] {
  const [key, verdict]: readonly unknown[] = Array.isArray(listed) ? listed : [];
  const chain = isJsonObject(verdict) && isJsonObject(verdict.goto) && verdict.goto.target;
  const isPlain = typeof key === "string" || typeof key === "number";
  return isPlain && typeof chain === "string" ? [[`${key}`, chain]] : [];
}
