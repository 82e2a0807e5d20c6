import { isMap, isScalar, isSeq } from "yaml";
import { nameOddCharacters } from "./characters.ts";
import { parseYaml, type YamlProblem } from "./parse-yaml.ts";
import { scalarText } from "./scalar-text.ts";

/** The keys below which scalars are strings as typed, or `"all"` for the whole document. */
export type TextKeys = ReadonlySet<string> | "all";

/** The documents of a YAML text as plain values. */
export interface YamlValues {
  /** One value for each document. Empty if there are problems. */
  readonly values: readonly unknown[];
  readonly problems: readonly YamlProblem[];
}

/** Converts a node of `parseYaml` to a plain value. Keys are always as typed, and null stays null. */
export function toValue(node: unknown, textKeys: TextKeys = "all"): unknown {
  if (isSeq(node)) return node.items.map((item) => toValue(item, textKeys));
  if (isMap(node)) {
    return Object.fromEntries(
      node.items.map(({ key, value }) => {
        const name = scalarText(key) ?? String(key);
        return [name, toValue(value, textKeys === "all" || textKeys.has(name) ? "all" : textKeys)];
      }),
    );
  }
  if (!isScalar(node)) return null;
  return textKeys === "all" ? (scalarText(node) ?? null) : node.value;
}

/** Reads YAML or JSON into plain values. By default, every scalar but null is a string as typed. */
export function readYamlValues(text: string, textKeys: TextKeys = "all"): YamlValues {
  const { documents, refusal } = parseYaml(text);
  const problems = refusal
    ? [refusal]
    : documents.flatMap((document) => [...document.problems, ...document.duplicateKeys]);
  if (problems.length > 0) return { values: [], problems: nameOddCharacters(text, problems) };
  return { values: documents.map(({ tree }) => toValue(tree.contents, textKeys)), problems };
}
