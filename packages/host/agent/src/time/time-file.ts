import { readFile } from "node:fs/promises";
import { uptime } from "node:os";
import { join } from "node:path";
import { bootId, DerivedFile } from "@ringwall/files";
import type { KnownTime } from "./host-clock.ts";

const TIME_FILE = "time";

/** Keeps the time for the next process: `UNIX_MS UPTIME_MS BOOT_ID`. The uptime is unaffected by steps of the clock. */
export class TimeFile {
  readonly #path: string;
  readonly #file: DerivedFile;

  constructor(stateDir: string) {
    this.#path = join(stateDir, TIME_FILE);
    this.#file = new DerivedFile(this.#path);
  }

  /** Undefined if the file is missing or damaged. */
  async load(): Promise<KnownTime | undefined> {
    const text = await readFile(this.#path, "utf8").catch(() => "");
    const [, unixMs, uptimeMs, boot] = /^(\d+) (\d+) (\S*)\n$/.exec(text) ?? [];
    if (unixMs === undefined) return undefined;
    const isExact = boot !== "" && boot === (await bootId());
    const passedMs = isExact ? uptime() * 1000 - Number(uptimeMs) : 0;
    return { unixMs: Number(unixMs) + passedMs, isExact };
  }

  /** Rejects with AgentError `store-unwritable`. */
  async save(unixMs: number): Promise<void> {
    const times = [unixMs, uptime() * 1000].map(Math.round).join(" ");
    await this.#file.write(`${times} ${await bootId()}\n`);
  }
}
