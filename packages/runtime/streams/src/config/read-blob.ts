import { hash } from "node:crypto";
import type { Task } from "@ringwall/actor";
import type { Names } from "../names.ts";
import { readObject } from "../objects.ts";

/** The bytes of a blob, or why it is unavailable. */
export type BlobReadResult =
  | { readonly ok: true; readonly bytes: Uint8Array }
  | { readonly ok: false; readonly problem: "is not stored" | "is damaged" };

/** Reads a blob by its hex SHA-256 and verifies that digest. Throws EffectFailed. */
export function* readBlob(names: Names, sha256: string): Task<BlobReadResult> {
  const bytes = yield* readObject("BLOBS", (index) => names.blob(sha256, index));
  if (bytes === undefined) return { ok: false, problem: "is not stored" };
  return hash("sha256", bytes) === sha256
    ? { ok: true, bytes }
    : { ok: false, problem: "is damaged" };
}
