import { ApiFailure } from "@ringwall/bus";
import { compareBytes } from "@ringwall/byte-order";
import { allowedTreeSize, isQuarantineChange, LIMITS, type TreeSize } from "@ringwall/policy";
import { type FileEntry, keyOf, type LiveTree, merge, type TreeChange } from "@ringwall/streams";
import { type FileDelete, type FilePut, Layer, toHex } from "@ringwall/wire";
import { pathProblem } from "./file-path.ts";

/** A client's requested change, and the files of the resulting tree. */
export interface ProposedChange {
  /** The change, without puts and deletes that would have no effect. */
  readonly change: TreeChange;
  readonly files: readonly FileEntry[];
  /** True if the change makes, alters or releases quarantines, which no limit may refuse. */
  readonly isQuarantine: boolean;
}

/**
 * Validates a client's puts and deletes against the format and size limits, and drops those with no
 * effect. With `restores` (restoring an earlier tree), the commit size limit is waived because the
 * files are already stored. With `mayQuarantine`, a change to quarantines may use their room in the
 * tree. Throws ApiFailure `invalid` or `too_large`.
 */
export function validateProposedChange(
  puts: readonly FilePut[],
  deletes: readonly FileDelete[],
  tree: LiveTree,
  restores = false,
  mayQuarantine = false,
): ProposedChange {
  const named = new Set<string>();
  const name = (layer: Layer, path: string): string => {
    const key = keyOf(layer, path);
    if (layer !== Layer.CORE && layer !== Layer.ENVIRONMENT) {
      throw new ApiFailure("invalid", `file ${path} has layer ${layer}; use core or environment`);
    }
    const problem = pathProblem(path);
    if (problem !== undefined) throw new ApiFailure("invalid", `file "${path}": ${problem}`);
    if (named.has(key)) throw new ApiFailure("invalid", `file ${path} appears twice in one layer`);
    named.add(key);
    return key;
  };
  const files = puts.map((put) => readPut(put, name(put.layer, put.path)));
  const gone = deletes.map(({ layer, path }) => name(layer, path));
  const change = {
    puts: files
      .filter(({ key, sha256 }) => tree.get(key)?.sha256 !== sha256)
      .sort((a, b) => compareBytes(a.key, b.key)),
    deletes: gone.filter((key) => tree.get(key) !== undefined).sort(compareBytes),
  };
  if (!restores) checkCommitSize(change.puts);
  const after = merge(tree.sorted(), change);
  const isQuarantine =
    mayQuarantine && isQuarantineChange([...puts, ...deletes].map(({ path }) => path));
  checkTree(sizeOf(after), allowedTreeSize(sizeOf(tree.sorted()), isQuarantine));
  return { change, files: after, isQuarantine };
}

function readPut({ layer, path, sha256, size }: FilePut, key: string): FileEntry {
  if (sha256.length !== 32) {
    const message = `file ${path} has a digest of ${sha256.length} bytes, SHA-256 has 32`;
    throw new ApiFailure("invalid", message);
  }
  if (size > BigInt(LIMITS.treeFileBytes)) {
    const message = `file ${path} has ${size} bytes; the limit is ${LIMITS.treeFileBytes}`;
    throw new ApiFailure("too_large", message);
  }
  return { key, layer, path, sha256: toHex(sha256), size: Number(size) };
}

function checkCommitSize(puts: readonly FileEntry[]): void {
  const bytes = puts.reduce((sum, { size }) => sum + size, 0);
  if (bytes > LIMITS.commitBytes) {
    const message = `the commit has ${bytes} bytes in files; the limit is ${LIMITS.commitBytes}, so split the commit`;
    throw new ApiFailure("too_large", message);
  }
}

function checkTree({ files, bytes }: TreeSize, allowed: TreeSize): void {
  if (files > allowed.files) {
    const message = `the tree would have ${files} files; the limit is ${allowed.files}`;
    throw new ApiFailure("too_large", message);
  }
  if (bytes > allowed.bytes) {
    const message = `the tree would have ${bytes} bytes; the limit is ${allowed.bytes}`;
    throw new ApiFailure("too_large", message);
  }
}

function sizeOf(files: readonly FileEntry[]): TreeSize {
  return { files: files.length, bytes: files.reduce((sum, { size }) => sum + size, 0) };
}
