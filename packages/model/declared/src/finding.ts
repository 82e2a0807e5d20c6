import { compareBytes } from "./tree/path.ts";

/** Stable codes for validation errors in a declared tree. */
export type FindingCode =
  | "bad-path"
  | "collision"
  | "type-not-allowed"
  | "denied-type"
  | "no-rule"
  | "gateway-owned"
  | "dot-name"
  | "unknown-provider"
  | "misplaced-tag-type"
  | "member-named-folder"
  | "excluded-provider"
  | "json-invalid"
  | "marker-files"
  | "shape"
  | "uuid-missing-opaque"
  | "uuid-duplicate"
  | "secret-embedded"
  | "secret-plaintext"
  | "name-illegal"
  | "case-collision"
  | "path-budget"
  | "carriage-return"
  | "encoding"
  | "key-unknown"
  | "key-duplicate"
  | "value-invalid"
  | "yaml-invalid";

/** A validation error in one file. It names paths and keys, never values, which may be secret. */
export interface Finding {
  /** Path relative to the gateway's folder, including any overlay prefix, or `manifest.yaml`. */
  readonly path: string;
  readonly code: FindingCode;
  /** What is wrong and what to do. */
  readonly message: string;
  /** 1-based line number, if known. */
  readonly line?: number;
  /** 1-based column number, if known. */
  readonly column?: number;
}

/** Finding codes that mean the file contains a secret value. */
export const SECRET_CODES: ReadonlySet<FindingCode> = new Set([
  "secret-embedded",
  "secret-plaintext",
]);

/** Collects findings, deduplicated by path and code. The first message wins. */
export class Findings {
  readonly #byPlace = new Map<string, Finding>();

  get isEmpty(): boolean {
    return this.#byPlace.size === 0;
  }

  /** Adds a finding unless the file already has one with this code. */
  add(path: string, code: FindingCode, message: string, line?: number): void {
    const place = `${path}\0${code}`;
    if (this.#byPlace.has(place)) return;
    this.#byPlace.set(place, { path, code, message, ...(line === undefined ? {} : { line }) });
  }

  /** All findings, by path in byte order, then by code. */
  sorted(): Finding[] {
    return [...this.#byPlace.values()].sort(
      (a, b) => compareBytes(a.path, b.path) || compareBytes(a.code, b.code),
    );
  }
}
