import { compareBytes } from "@ringwall/byte-order";
import { Layer } from "@ringwall/wire";

/** One file of the live tree. */
export interface FileEntry {
  /** `<layer number>/<path>`. Unique within a tree, which is sorted by this key. */
  readonly key: string;
  readonly layer: Layer;
  readonly path: string;
  /** Hex digest of the file's content. */
  readonly sha256: string;
  /** Size in bytes. */
  readonly size: number;
}

/** The changes of one commit. Each file appears once, and both lists are sorted by key. */
export interface TreeChange {
  readonly puts: readonly FileEntry[];
  /** Keys of the deleted files. */
  readonly deletes: readonly string[];
}

/** Returns the display name of a file's layer. */
export function layerName(file: Pick<FileEntry, "layer">): "core" | "environment" {
  return file.layer === Layer.CORE ? "core" : "environment";
}

/** Builds the `FileEntry.key` of a file. */
export function keyOf(layer: Layer, path: string): string {
  return `${layer}/${path}`;
}

/** The files of the live tree at the head. Sorted on first demand, and kept sorted from then on. */
export class LiveTree {
  readonly #files = new Map<string, FileEntry>();
  #sorted: readonly FileEntry[] | undefined;

  get(key: string): FileEntry | undefined {
    return this.#files.get(key);
  }

  /** Applies a change. Deleting an unknown file is not an error. */
  apply(change: TreeChange): void {
    const sorted = this.#sorted;
    this.#sorted = sorted === undefined ? undefined : merge(sorted, change);
    for (const key of change.deletes) this.#files.delete(key);
    for (const file of change.puts) this.#files.set(file.key, file);
  }

  /** Returns every file, sorted by key. Later changes do not modify the returned array. */
  sorted(): readonly FileEntry[] {
    this.#sorted ??= [...this.#files.values()].sort((a, b) => compareBytes(a.key, b.key));
    return this.#sorted;
  }
}

/** Returns the sorted files after a change. Both inputs must already be sorted. */
export function merge(files: readonly FileEntry[], change: TreeChange): readonly FileEntry[] {
  const gone = new Set(change.deletes);
  const result: FileEntry[] = [];
  let next = 0;
  for (const file of files) {
    let replaced = false;
    for (; next < change.puts.length; next += 1) {
      const put = change.puts[next];
      const order = put === undefined ? 1 : compareBytes(put.key, file.key);
      if (put === undefined || order > 0) break;
      result.push(put);
      replaced = replaced || order === 0;
    }
    if (!replaced && !gone.has(file.key)) result.push(file);
  }
  return result.concat(change.puts.slice(next));
}
