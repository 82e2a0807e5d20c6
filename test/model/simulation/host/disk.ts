/** Disk failure modes. */
export type DiskTrouble = "full" | "read-only";

/** An error with a `code`, like those of Node's file system API. */
export class DiskError extends Error {
  readonly code: string;

  constructor(code: string, words: string, path: string) {
    super(`${code}: ${words}, '${path}'`);
    this.code = code;
  }
}

/** An in-memory file system for one host. Only restoring an older image loses files. */
export class Disk {
  #files = new Map<string, Uint8Array>();
  trouble: DiskTrouble | undefined;

  read(path: string): Uint8Array {
    const bytes = this.#files.get(path);
    if (bytes === undefined) throw new DiskError("ENOENT", "no such file or directory", path);
    return bytes;
  }

  /** Returns a file's content, or undefined if it does not exist. */
  peek(path: string): Uint8Array | undefined {
    return this.#files.get(path);
  }

  /** Returns the names of the files in a directory. A directory without files does not exist. */
  list(directory: string): string[] {
    const paths = [...this.#files.keys()].filter((path) => path.startsWith(`${directory}/`));
    if (paths.length === 0) throw new DiskError("ENOENT", "no such file or directory", directory);
    return paths.map((path) => path.slice(directory.length + 1));
  }

  /** Creates or empties a file. */
  truncate(path: string): void {
    this.#change(path);
    this.#files.set(path, new Uint8Array());
  }

  write(path: string, bytes: Uint8Array): void {
    this.#change(path);
    if (this.trouble === "full" && bytes.length > 0) {
      throw new DiskError("ENOSPC", "no space left on device", path);
    }
    this.#files.set(path, new Uint8Array(bytes));
  }

  /** Simulates a hard link by copying the file's current content. */
  link(from: string, to: string): void {
    this.#change(to);
    this.#files.set(to, this.read(from));
  }

  rename(from: string, to: string): void {
    this.#change(to);
    this.#files.set(to, this.read(from));
    this.#files.delete(from);
  }

  /** Removes a file, or a directory with its files. */
  remove(path: string): void {
    this.#change(path);
    for (const each of this.#files.keys()) {
      if (each === path || each.startsWith(`${path}/`)) this.#files.delete(each);
    }
  }

  /** Returns a snapshot of all files, for `restore`. */
  image(): ReadonlyMap<string, Uint8Array> {
    return new Map(this.#files);
  }

  restore(image: ReadonlyMap<string, Uint8Array>): void {
    this.#files = new Map(image);
  }

  #change(path: string): void {
    if (this.trouble === "read-only") throw new DiskError("EROFS", "read-only file system", path);
  }
}
