import { failure, type Result, success } from "@ringwall/basics";
import { DeclaredError } from "../errors.ts";
import type { Content } from "../tree/content.ts";
import type { JsonValue } from "./json-value.ts";
import { parseJson } from "./parse-json.ts";
import { writeJson } from "./write-json.ts";

/**
 * `gateway`: parsing and serializing reproduces the same bytes, so the file is safe to rewrite.
 * `opaque`: it does not, so the file is passed through unchanged.
 */
export type JsonFormat = "gateway" | "opaque";

/** A parsed JSON file. */
export interface JsonFile {
  readonly value: JsonValue;
  readonly format: JsonFormat;
}

/** Reads a JSON text and its format. Throws DeclaredError `json`. */
export function readJson(text: string): JsonFile {
  const value = parseJson(text);
  return { value, format: writeJson(value) === text ? "gateway" : "opaque" };
}

/** True for single-line JSON. The live system writes some files that way, so it gets no warning. */
export function isOneLine(content: Content): boolean {
  return content.text()?.trimEnd().includes("\n") === false;
}

/**
 * Returns `gateway` if parsing and rewriting the text gives the same bytes, otherwise `opaque`.
 * Throws DeclaredError `json` if the text is invalid.
 */
export function jsonFormat(text: string): JsonFormat {
  return readJson(text).format;
}

/** Parses a JSON file. Fails if it is not UTF-8 or not valid. */
export function readJsonFile(content: Content): Result<JsonFile> {
  const text = content.text();
  if (text === undefined) return failure("not UTF-8; save it as UTF-8");
  try {
    return success(readJson(text));
  } catch (error) {
    if (error instanceof DeclaredError) return failure(error.message);
    throw error;
  }
}
