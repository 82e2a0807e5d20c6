import { create } from "@bufbuild/protobuf";
import { attempt, EffectFailed, pause, readLast, type Task, waitForSignal } from "@ringwall/actor";
import { CONFIG_SIGNAL } from "@ringwall/streams";
import { type OverdueBackup, OverdueBackupSchema } from "@ringwall/wire";
import type { KeeperLogs } from "./context.ts";

/** How soon an overdue backup is seen to have been made. */
const POLL_INTERVAL_MS = 5000;
/** The wall clock can step, so a wait for the deadline is cut into parts. */
const MAX_PAUSE_MS = 3_600_000;

/** Notices that the store has gone without a backup for too long. Reads it only once one is due. */
export class BackupWatch {
  readonly #context: KeeperLogs;
  #lastUnixMs = 0;
  #isOverdue = false;

  constructor(context: KeeperLogs) {
    this.#context = context;
  }

  get overdue(): OverdueBackup | undefined {
    if (!this.#isOverdue) return undefined;
    const lastUnixMs = Math.trunc(this.#lastUnixMs);
    const ageMs = lastUnixMs && Math.max(0, Math.trunc(this.#context.moment().wallMs) - lastUnixMs);
    return create(OverdueBackupSchema, { lastUnixMs: BigInt(lastUnixMs), ageMs: BigInt(ageMs) });
  }

  start(): void {
    if (this.#context.options.backupOverdueMs > 0) this.#context.tasks.start(this.#run());
  }

  *#run(): Task<void> {
    for (;;) {
      const remainingMs = this.#remainingMs();
      if (remainingMs !== undefined && remainingMs <= 0) {
        const record = yield* attempt(readLast("BLOBS", this.#context.names.lastBackup));
        if (!(record instanceof EffectFailed)) {
          this.#lastUnixMs = record?.timeUnixMs ?? 0;
          this.#isOverdue = (this.#remainingMs() ?? 1) <= 0;
        }
        yield* pause(POLL_INTERVAL_MS);
        continue;
      }
      this.#isOverdue = false;
      if (remainingMs === undefined) yield* waitForSignal(CONFIG_SIGNAL, MAX_PAUSE_MS);
      else yield* pause(Math.ceil(Math.min(remainingMs, MAX_PAUSE_MS)));
    }
  }

  /** Returns the time until a backup is overdue, or undefined while there is no commit. */
  #remainingMs(): number | undefined {
    const { config, options, moment } = this.#context;
    const { firstCommitUnixMs } = config.log;
    if (firstCommitUnixMs === undefined) return undefined;
    const sinceMs = Math.max(firstCommitUnixMs, this.#lastUnixMs);
    return sinceMs + options.backupOverdueMs - moment().wallMs;
  }
}
