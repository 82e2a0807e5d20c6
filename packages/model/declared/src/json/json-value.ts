/**
 * A JSON value that preserves member order and the source text of numbers. Its strings may be
 * secrets, so values of this type never leave the package.
 */
export type JsonValue =
  | { readonly kind: "object"; readonly members: readonly JsonMember[] }
  | { readonly kind: "array"; readonly elements: readonly JsonValue[] }
  | { readonly kind: "string"; readonly value: string }
  | { readonly kind: "number"; readonly lexeme: string }
  | { readonly kind: "literal"; readonly word: "true" | "false" | "null" };

/** A member of an object. */
export interface JsonMember {
  readonly key: string;
  readonly value: JsonValue;
}

/** Returns an object's member, or undefined if `value` is not an object or lacks the key. */
export function member(value: JsonValue | undefined, key: string): JsonValue | undefined {
  if (value?.kind !== "object") return undefined;
  return value.members.find((each) => each.key === key)?.value;
}

/** The text of a string value; undefined for anything else. */
export function stringOf(value: JsonValue | undefined): string | undefined {
  return value?.kind === "string" ? value.value : undefined;
}

/** Appends a step to a JSON path that starts at `$`: `.key`, `["odd key"]` or `[index]`. */
export function childPath(parent: string, step: string | number): string {
  if (typeof step === "number") return `${parent}[${step}]`;
  return /^[A-Za-z_][A-Za-z0-9_-]*$/.test(step)
    ? `${parent}.${step}`
    : `${parent}[${JSON.stringify(step)}]`;
}
