import { createHash } from "node:crypto";
import { type Task, yieldToMailbox } from "@ringwall/actor";
import type { Admission, AdmissionResult } from "@ringwall/config-tree";
import type { CommitEntry, ConfigReader, FileEntry } from "@ringwall/streams";
import { toHex } from "@ringwall/wire";

/** Files hashed in one step: about 2 ms of work. */
const FILES_PER_STEP = 5_000;

/**
 * Digest of a whole live tree: SHA-256 over `<layer number>/<path> NUL <sha256 in hex> LF` of every
 * file in tree order.
 */
export function* treeDigest(files: readonly FileEntry[]): Task<Uint8Array<ArrayBuffer>> {
  const hash = createHash("sha256");
  for (let start = 0; start < files.length; start += FILES_PER_STEP) {
    if (start > 0) yield* yieldToMailbox();
    const lines: string[] = [];
    for (const file of files.slice(start, start + FILES_PER_STEP)) {
      lines.push(file.key, "\0", file.sha256, "\n");
    }
    hash.update(lines.join(""));
  }
  return new Uint8Array(hash.digest());
}

/**
 * Runs admission on the head commit's tree, after verifying the tree against the commit's digest.
 */
export function* admitHead(
  { log }: ConfigReader,
  admission: Admission,
  head: CommitEntry,
): Task<AdmissionResult> {
  const files = log.tree.sorted();
  return toHex(yield* treeDigest(files)) === head.treeSha256
    ? yield* admission.check(files)
    : { kind: "unreadable", detail: "the commit's files do not match its digest" };
}
