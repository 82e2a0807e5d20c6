/** A parsed JSON object with unvalidated members. */
export type Json = Readonly<Record<string, unknown>>;

/** Returns the value if it is an object, or else an empty object. */
export function asObject(value: unknown): Json {
  return isObject(value) ? value : {};
}

/** Returns whether the value is an object other than null or an array. */
export function isObject(value: unknown): value is Json {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Returns the value if it is an array, or else an empty array. */
export function asArray(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns the value if it is a string, or else an empty string. */
export function asString(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** Returns the string-valued members of an object. */
export function stringMap(value: unknown): Record<string, string> {
  return Object.fromEntries(
    Object.entries(asObject(value)).filter(
      (entry): entry is [string, string] => typeof entry[1] === "string",
    ),
  );
}
