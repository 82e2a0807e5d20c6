import { basename, dirname } from "node:path";

/** The content of each file, by path. */
export type DiskImage = ReadonlyMap<string, Buffer>;

interface Inode {
  data: Buffer;
  synced: Buffer;
}

/** Files below this directory are in memory: they never fail, and a power cut deletes them. */
export const MEMORY = "/run";

const EMPTY = Buffer.alloc(0);

/**
 * The part of `node:fs/promises` that the guests' store uses, in memory. It knows what a kill or a
 * power cut would leave. As on a journalling file system, changes of names become durable in order.
 */
class CrashDisk {
  counts = { operations: 0, syncs: 0, bytes: 0 };
  /** Called after each operation, and after each byte of a write. */
  onStep: ((isTorn: boolean) => void) | undefined;
  /** Decides whether the operation with this number fails. A failed write leaves half its bytes. */
  fails: ((operation: number) => boolean) | undefined;
  #names = new Map<string, Inode>();
  /** Each earlier state of the names since the directory was synced. */
  #earlierNames: ReadonlyMap<string, Inode>[] = [];

  reset(image: DiskImage = new Map()): void {
    this.#names = new Map([...image].map(([path, data]) => [path, { data, synced: data }]));
    this.#earlierNames = [];
    this.counts = { operations: 0, syncs: 0, bytes: 0 };
    this.onStep = undefined;
    this.fails = undefined;
  }

  afterKill(): DiskImage {
    return new Map([...this.#names].map(([path, { data }]) => [path, data]));
  }

  /** Bytes that were not synced are lost, kept, zeroed, or kept behind a hole. */
  afterPowerCut(): DiskImage[] {
    const zero = ({ data, synced }: Inode, bytes: number) =>
      Buffer.from(data).fill(0, synced.length, Math.min(data.length, synced.length + bytes));
    const outcomes: ((inode: Inode) => Buffer)[] = [
      ({ synced }) => synced,
      ({ data }) => data,
      (inode) => zero(inode, inode.data.length),
      (inode) => zero(inode, 100),
    ];
    return [...this.#earlierNames, this.#names].flatMap((names) => {
      const files = [...names].filter(([path]) => !path.startsWith(MEMORY));
      return outcomes.map((left) => new Map(files.map(([path, inode]) => [path, left(inode)])));
    });
  }

  readonly fs = {
    readFile: async (path: string) => this.#find(path).data,
    readdir: async (path: string) => {
      const paths = [...this.#names.keys()].filter((each) => dirname(each) === path);
      return paths.map((each) => basename(each));
    },
    rename: async (from: string, to: string) =>
      this.#changeNames(to, () => this.#names.set(to, this.#find(from)).delete(from)),
    rm: async (path: string) => {
      for (const each of [...this.#names.keys()]) {
        if (each !== path && dirname(each) !== path) continue;
        this.#changeNames(each, () => this.#names.delete(each));
      }
    },
    open: async (path: string, flags: "r" | "r+" | "w") => {
      if (flags !== "w") this.#perform(path, () => undefined);
      else this.#changeNames(path, () => this.#names.set(path, { data: EMPTY, synced: EMPTY }));
      return {
        writeFile: async (bytes: Uint8Array) => this.#write(path, bytes, 0),
        write: async (bytes: Uint8Array, _offset: number, _length: number, position: number) =>
          this.#write(path, bytes, position),
        sync: async () => this.#perform(path, () => this.#sync(path)),
        close: async () => undefined,
      };
    },
  };

  #sync(path: string): void {
    if (path.startsWith(MEMORY)) return;
    this.counts.syncs += 1;
    const inode = this.#names.get(path);
    if (inode === undefined) this.#earlierNames = [];
    else inode.synced = inode.data;
  }

  #write(path: string, bytes: Uint8Array, position: number): { bytesWritten: number } {
    const inode = this.#find(path);
    const whole = Buffer.concat([inode.data.subarray(0, position), bytes]);
    inode.data = whole.subarray(0, position + (bytes.length >> 1));
    this.#perform(path, () => {
      for (let end = position + 1; this.onStep && end < whole.length; end += 1) {
        inode.data = whole.subarray(0, end);
        this.onStep(true);
      }
      inode.data = whole;
      this.counts.bytes += bytes.length;
    });
    return { bytesWritten: bytes.length };
  }

  #changeNames(path: string, change: () => void): void {
    this.#perform(path, () => {
      if (!path.startsWith(MEMORY)) this.#earlierNames.push(new Map(this.#names));
      change();
    });
  }

  #perform(path: string, work: () => void): void {
    if (!path.startsWith(MEMORY)) {
      this.counts.operations += 1;
      if (this.fails?.(this.counts.operations)) throw systemError("ENOSPC");
    }
    work();
    this.onStep?.(false);
  }

  #find(path: string): Inode {
    const inode = this.#names.get(path);
    if (inode === undefined) throw systemError("ENOENT");
    return inode;
  }
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

export const disk = new CrashDisk();
