import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

const FILE = "processes.json";
const DEADLINE_MS = 5_000;
const POLL_MS = 50;

/** A process that a development control plane started. */
interface StartedProcess {
  readonly pid: number;
  /** Suffix of the process's command line, to guard against pid reuse. */
  readonly command: string;
}

/**
 * Records child processes in a file, so that the next run can stop those that a killed run left
 * behind. Writes are serialized and best effort: a lost write only means that a process is missed.
 */
export class ProcessRecords {
  readonly #file: string;
  readonly #started = new Map<string, StartedProcess>();
  #writing: Promise<void> = Promise.resolve();

  constructor(root: string) {
    this.#file = join(root, FILE);
  }

  /** Records a process's current pid, replacing any earlier one under the same name. */
  record(name: string, pid: number, command: string): void {
    this.#started.set(name, { pid, command });
    const text = JSON.stringify([...this.#started.values()]);
    this.#writing = this.#writing.then(() => writeFile(this.#file, text)).catch(() => undefined);
  }

  /** Waits for pending writes to finish. */
  flush(): Promise<void> {
    return this.#writing;
  }

  /** Deletes the file, after a clean shutdown. */
  async clear(): Promise<void> {
    await this.#writing;
    await rm(this.#file, { force: true });
  }
}

/**
 * Stops the processes that an earlier run in this directory left behind, and returns how many.
 * Signals a pid only if /proc shows that it still runs the recorded command.
 */
export async function stopOrphanedProcesses(root: string): Promise<number> {
  const noted = await readRecords(join(root, FILE));
  const alive: StartedProcess[] = [];
  for (const each of noted) if (await isStillRunning(each)) alive.push(each);
  for (const { pid } of alive) signal(pid, "SIGTERM");
  const until = performance.now() + DEADLINE_MS;
  for (const each of alive) {
    while ((await isStillRunning(each)) && performance.now() < until) await delay(POLL_MS);
    if (await isStillRunning(each)) signal(each.pid, "SIGKILL");
  }
  return alive.length;
}

async function readRecords(file: string): Promise<StartedProcess[]> {
  try {
    const value: unknown = JSON.parse(await readFile(file, "utf8"));
    return Array.isArray(value) ? value.filter(isStarted) : [];
  } catch {
    // The file is missing, or was truncated by an interrupted write.
    return [];
  }
}

function isStarted(value: unknown): value is StartedProcess {
  return (
    typeof value === "object" &&
    value !== null &&
    "pid" in value &&
    typeof value.pid === "number" &&
    value.pid > 1 &&
    "command" in value &&
    typeof value.command === "string"
  );
}

async function isStillRunning({ pid, command }: StartedProcess): Promise<boolean> {
  const running = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
  return running.replaceAll("\0", " ").trimEnd().endsWith(command) && command !== "";
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has exited in the meantime.
  }
}
