/** A map of plain values, as `toValue` and `JSON.parse` return it. */
export type Mapping = Readonly<Record<string, unknown>>;

/** The types that `StrictFields` reads. */
export type FieldType = "string" | "boolean" | "string-list" | "string-map";

/** What is wrong with a key of a map. Each file format words it, and finds its position. */
export type FieldProblem =
  | { readonly kind: "unknown-key"; readonly key: string }
  | { readonly kind: "wrong-type"; readonly key: string; readonly expected: FieldType }
  /** The value is a map, but these entries of it are not strings. */
  | { readonly kind: "wrong-entries"; readonly key: string; readonly entries: readonly string[] };

export function isMapping(value: unknown): value is Mapping {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Returns the keys of a map that are not among `known`. */
export function unknownKeys(map: Mapping, known: readonly string[]): string[] {
  return Object.keys(map).filter((key) => !known.includes(key));
}

export function unknownKeyMessage(key: string, known: readonly string[]): string {
  return `unknown key "${key}"; valid keys are ${known.join(", ")}`;
}

/**
 * Reads the fields of a map that may have only the given keys. It reports every problem and goes on,
 * so that the author sees them all at once. An invalid field reads like an absent one.
 */
export class StrictFields<Key extends string> {
  readonly #map: Mapping;
  readonly #report: (problem: FieldProblem) => void;

  /** Reports the unknown keys at once. */
  constructor(map: Mapping, known: readonly Key[], report: (problem: FieldProblem) => void) {
    this.#map = map;
    this.#report = report;
    for (const key of unknownKeys(map, known)) report({ kind: "unknown-key", key });
  }

  string(key: Key): string | undefined {
    return this.#read(key, "string", isString);
  }

  boolean(key: Key): boolean | undefined {
    return this.#read(key, "boolean", (value) => typeof value === "boolean");
  }

  stringList(key: Key): readonly string[] {
    return this.#read(key, "string-list", isStringList) ?? [];
  }

  /** Returns the entries that are strings, even if others are not. */
  stringMap(key: Key): Readonly<Record<string, string>> {
    const all = Object.entries(this.#read(key, "string-map", isMapping) ?? {});
    const entries = all.filter(([, value]) => !isString(value)).map(([name]) => name);
    if (entries.length > 0) this.#report({ kind: "wrong-entries", key, entries });
    return Object.fromEntries(all.filter((entry): entry is [string, string] => isString(entry[1])));
  }

  #read<Value>(
    key: Key,
    expected: FieldType,
    isValid: (value: unknown) => value is Value,
  ): Value | undefined {
    const value = this.#map[key];
    if (isValid(value)) return value;
    if (value !== undefined) this.#report({ kind: "wrong-type", key, expected });
    return undefined;
  }
}

function isString(value: unknown): value is string {
  return typeof value === "string";
}

function isStringList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every(isString);
}
