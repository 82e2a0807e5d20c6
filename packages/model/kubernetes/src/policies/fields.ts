/** Strict readers for a policy's fields. As in the Kubernetes API, null means missing. */
import { isObject, type Json } from "../workloads/json.ts";

/** A part of a policy is invalid or unsupported. The caller must fail closed. */
export class UntranslatableError extends Error {
  override readonly name = "UntranslatableError";
}

/** Returns the result of `read`, or the UntranslatableError that it throws. */
export function attempt<T>(read: () => T): T | UntranslatableError {
  try {
    return read();
  } catch (error) {
    if (error instanceof UntranslatableError) return error;
    throw error;
  }
}

/** Returns the error for a field with an invalid value. */
export function invalid(field: string, value: unknown): UntranslatableError {
  const text = JSON.stringify(value ?? null).slice(0, 60);
  return new UntranslatableError(`invalid ${field}: ${text}`);
}

/** Returns an object without its null members. Ignoring an unknown key could widen a rule. */
export function readFields(value: unknown, field: string, known: readonly string[]): Json {
  const object = value ?? {};
  if (!isObject(object)) throw invalid(field, value);
  const entries = Object.entries(object).filter(([, member]) => member !== null);
  const unknown = entries.find(([key]) => !known.includes(key));
  if (unknown !== undefined) {
    throw new UntranslatableError(`unsupported field "${unknown[0]}" in ${field}`);
  }
  return Object.fromEntries(entries);
}

/** Returns the key and value of an object that must have exactly one member. */
export function readOneOf(
  value: unknown,
  field: string,
  known: readonly string[],
): [string, unknown] {
  const [entry, second] = Object.entries(readFields(value, field, known));
  if (entry === undefined || second !== undefined) throw invalid(field, value);
  return entry;
}

/** Returns a list, which is empty if it is missing. */
export function readList(value: unknown, field: string): readonly unknown[] {
  const list = value ?? [];
  if (!Array.isArray(list)) throw invalid(field, value);
  return list;
}

/** Returns a string, which is empty if it is missing. */
export function readText(value: unknown, field: string): string {
  const text = value ?? "";
  if (typeof text !== "string") throw invalid(field, value);
  return text;
}

/** Returns an integer from `min` to `max`. */
export function readInteger(value: unknown, field: string, min: number, max: number): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) {
    return value;
  }
  throw invalid(field, value);
}
