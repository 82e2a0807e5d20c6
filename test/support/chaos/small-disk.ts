import { spawnSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const REMOUNT_TRIES = 100;

/** A small tmpfs for disk-full tests. Needs root. */
export class SmallDisk {
  readonly directory: string;

  private constructor(directory: string) {
    this.directory = directory;
  }

  /** Mounts the file system. Returns the reason as a string if that is not possible. */
  static async mount(megabytes: number): Promise<SmallDisk | string> {
    if (process.getuid?.() !== 0) return "a small file system needs root";
    const directory = await mkdtemp(join(tmpdir(), "ringwall-disk-"));
    const mount = spawnSync("mount", [
      "-t",
      "tmpfs",
      "-o",
      `size=${megabytes}m`,
      "tmpfs",
      directory,
    ]);
    if (mount.status !== 0) {
      await rm(directory, { recursive: true });
      return `mount: ${String(mount.stderr ?? mount.error).trim()}`;
    }
    const disk = new SmallDisk(directory);
    process.once("exit", () => disk.#unmount());
    return disk;
  }

  /** Fills the disk with a ballast file. */
  async fill(): Promise<void> {
    const block = Buffer.alloc(64 * 1024, 1);
    for (let size = block.length; size >= 512; size /= 2) {
      const piece = block.subarray(0, size);
      const path = join(this.directory, "ballast");
      while (await writeFile(path, piece, { flag: "a" }).then(yes, no)) {
        // Keep appending until a write fails.
      }
    }
  }

  /** Frees the space that `fill` took. */
  async empty(): Promise<void> {
    await rm(join(this.directory, "ballast"), { force: true });
  }

  /** Remounts the disk read-only, as happens after a disk error, or read-write again. */
  protect(isReadOnly: boolean): void {
    const options = `remount,${isReadOnly ? "ro" : "rw"}`;
    for (let left = REMOUNT_TRIES; ; left -= 1) {
      const { status, stderr } = spawnSync("mount", ["-o", options, this.directory]);
      if (status === 0) return;
      // The kernel refuses while the agent has a file open for writing.
      if (left === 0 || !String(stderr).includes("busy"))
        throw new Error(`mount -o ${options}: ${String(stderr)}`);
      spawnSync("sleep", ["0.1"]);
    }
  }

  async unmount(): Promise<void> {
    this.#unmount();
    await rm(this.directory, { recursive: true, force: true });
  }

  #unmount(): void {
    spawnSync("umount", [this.directory]);
  }
}

const yes = () => true;
const no = () => false;
