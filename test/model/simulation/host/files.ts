// Replaces node:fs/promises in the agent's code, backed by a simulated host's disk.
import type { Disk } from "./disk.ts";
import type { Host } from "./host.ts";
import { hostOf } from "./hosts.ts";

/** An open file or directory. */
class FileHandle {
  readonly #host: Host;
  readonly #path: string;

  constructor(host: Host, path: string) {
    this.#host = host;
    this.#path = path;
  }

  writeFile(bytes: Uint8Array): Promise<void> {
    return at(this.#path, (disk) => disk.write(this.#path, bytes));
  }

  write(
    bytes: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): Promise<{ bytesWritten: number }> {
    return at(this.#path, (disk) => {
      const before = disk.read(this.#path);
      const after = Buffer.concat([before], Math.max(before.length, position + length));
      after.set(bytes.subarray(offset, offset + length), position);
      disk.write(this.#path, after);
      return { bytesWritten: length };
    });
  }

  /** The only file call that takes virtual time, so the process can crash before or after it. */
  sync(): Promise<void> {
    return this.#host.process.wait(() => undefined);
  }

  close(): Promise<void> {
    return at(this.#path, () => undefined);
  }
}

export function open(path: string, flags: "r" | "r+" | "w"): Promise<FileHandle> {
  return at(path, (disk) => {
    if (flags === "w") disk.truncate(path);
    if (flags === "r+") disk.read(path);
    return new FileHandle(hostOf(path), path);
  });
}

/** Does nothing: the simulated disk has no directories. */
export function mkdir(path: string): Promise<void> {
  return at(path, () => undefined);
}

export function readdir(path: string): Promise<string[]> {
  return at(path, (disk) => disk.list(path));
}

export function readFile(path: string, encoding?: BufferEncoding): Promise<Buffer | string> {
  if (path.startsWith("/proc/")) return Promise.reject(new Error("a simulated host has no /proc"));
  return at(path, (disk) => {
    const bytes = Buffer.from(disk.read(path));
    return encoding === undefined ? bytes : bytes.toString(encoding);
  });
}

/** Only tells whether the file exists. */
export function lstat(path: string): Promise<void> {
  return at(path, (disk) => void disk.read(path));
}

/** Only tells whether the file exists: the simulated disk keeps no times. */
export const utimes: (path: string) => Promise<void> = lstat;

export function writeFile(path: string, content: Uint8Array | string): Promise<void> {
  return at(path, (disk) => disk.write(path, Buffer.from(content)));
}

export function link(from: string, to: string): Promise<void> {
  return at(to, (disk) => disk.link(from, to));
}

export function rename(from: string, to: string): Promise<void> {
  return at(to, (disk) => {
    disk.rename(from, to);
    hostOf(to).wrote(to);
  });
}

export function rm(path: string, options: { readonly force?: boolean } = {}): Promise<void> {
  return at(path, (disk) => {
    if (options.force !== true) disk.read(path);
    disk.remove(path);
  });
}

function at<T>(path: string, work: (disk: Disk) => T): Promise<T> {
  const host = hostOf(path);
  host.process.goesOn();
  const disk = path.startsWith(host.spare) ? host.memory : host.disk;
  return new Promise((resolve) => resolve(work(disk)));
}

export function readlink(path: string): Promise<string> {
  return Promise.reject(new Error(`${path} is not a link: a simulated disk has none`));
}

export function realpath(path: string): Promise<string> {
  return Promise.resolve(path);
}

/** Names no known file system, so the agent does not try to watch a simulated file. */
export function statfs(): Promise<{ type: number }> {
  return Promise.resolve({ type: 0 });
}
