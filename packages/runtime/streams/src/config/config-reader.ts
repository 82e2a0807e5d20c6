import {
  EffectFailed,
  pause,
  readLast,
  type StoredRecord,
  type Task,
  waitForSignal,
} from "@ringwall/actor";
import { failure, messageOf, type Result, success } from "@ringwall/basics";
import { type Inputs, toHex } from "@ringwall/wire";
import type { LogContext } from "../context.ts";
import { readChange, readChangeList } from "./commit-codec.ts";
import { ConfigLog, type Retention } from "./config-log.ts";
import type { TreeChange } from "./live-tree.ts";
import { readBlob } from "./read-blob.ts";

/** Signalled when the replay of CONFIG advances or becomes blocked. */
export const CONFIG_SIGNAL = "config";

/** Delay before retrying a change list that could not be read. */
const RETRY_MS = 1_000;

/** Dependencies and callbacks of a `ConfigReader`. */
interface ConfigReaderDeps {
  readonly context: LogContext;
  readonly kept: Retention;
  /** How long `catchUp` and `waitForSequence` wait without progress before they fail. Default: 5 s. */
  readonly catchUpMs?: number;
  /** Called for each record after it is replayed. */
  readonly folded?: (record: StoredRecord) => void;
  /** Called once every record that existed at the start has been delivered. */
  readonly caughtUp?: () => void;
  /** Called when the stream was recreated or rolled back. It is re-read after a short delay. */
  readonly lost?: (detail: string) => void;
  /** Called when a change list becomes unreadable, or readable again. */
  readonly changed?: () => void;
}

/** Follows the CONFIG stream and keeps a `ConfigLog` up to date. */
export class ConfigReader {
  readonly #deps: ConfigReaderDeps;
  #log: ConfigLog;
  #loading: number | undefined;
  #loadProblem: string | undefined;
  #caughtUp = false;

  constructor(deps: ConfigReaderDeps) {
    this.#deps = deps;
    this.#log = this.#newLog();
  }

  /** The current state. It is replaced by a new object if the stream is recreated. */
  get log(): ConfigLog {
    return this.#log;
  }

  /** True once every record that existed at the start has been delivered. */
  get isCaughtUp(): boolean {
    return this.#caughtUp;
  }

  /** Why the replay is blocked: a damaged record, or an unreadable change list. */
  get problem(): string | undefined {
    return this.#log.problem ?? this.#loadProblem;
  }

  /** Starts following the stream. Restarts from the beginning if the stream is recreated. */
  open(): void {
    const { context, caughtUp, lost } = this.#deps;
    context.tasks.keepFollowing(
      { stream: "CONFIG", filters: [context.names.configCommit], from: "all" },
      {
        record: (record) => {
          this.#log.fold(record);
          this.#handleProgress();
        },
        caughtUp: () => {
          this.#caughtUp = true;
          this.#handleProgress();
          caughtUp?.();
        },
        lost: (detail) => {
          this.#reset();
          lost?.(detail);
        },
      },
    );
  }

  #reset(): void {
    this.#caughtUp = false;
    this.#loadProblem = undefined;
    this.#log = this.#newLog();
    if (this.#loading !== undefined) this.#deps.context.tasks.drop(this.#loading);
    this.#loading = undefined;
  }

  /**
   * Waits until the log has every record that the stream's leader has. Throws EffectFailed on
   * timeout, or if the stream ends before the records already read.
   */
  *catchUp(): Task<void> {
    const before = this.#log.lastSequence;
    const last = yield* readLast("CONFIG", this.#deps.context.names.configCommit);
    const wanted = last?.sequence ?? 0;
    // Compare with `before`: records that arrived during the query may be newer than its result.
    if (before > wanted) {
      const message = `CONFIG ends at ${wanted}, this instance has read ${before}`;
      throw new EffectFailed("follow", "unavailable", message);
    }
    yield* this.waitForSequence(wanted);
  }

  /** Waits until the log has reached a sequence. Throws EffectFailed on timeout. */
  *waitForSequence(sequence: number): Task<void> {
    while (this.#log.lastSequence < sequence) {
      if (!(yield* waitForSignal(CONFIG_SIGNAL, this.#deps.catchUpMs ?? 5_000))) {
        const detail = this.problem ?? "the reader lags";
        const message = `CONFIG is read up to ${this.#log.lastSequence} of ${sequence}: ${detail}`;
        throw new EffectFailed("follow", "timeout", message);
      }
    }
  }

  /** True if CONFIG has the commit of `inputs` at the given sequence. Throws EffectFailed. */
  *hasCommit(inputs: Inputs): Task<boolean> {
    if (inputs.configSequence > this.#log.lastSequence) yield* this.catchUp();
    return (
      inputs.generation <= this.#log.generation &&
      this.#log.idAt(Number(inputs.configSequence)) === toHex(inputs.commitId)
    );
  }

  #newLog(): ConfigLog {
    const { outbox } = this.#deps.context;
    return new ConfigLog(this.#deps.kept, (record, counts) => {
      if (!counts) {
        outbox.count("ringwall_config_strays_total");
        const { sequence } = record;
        outbox.log(
          "error",
          "ignored a configuration commit that is not based on the latest commit",
          { sequence },
        );
      }
      this.#deps.folded?.(record);
    });
  }

  #handleProgress(): void {
    const { tasks } = this.#deps.context;
    const pending = this.#log.pending;
    if (pending !== undefined && this.#loading === undefined) {
      this.#loading = tasks.start(this.#load(pending.changesBlob, pending.sequence));
    }
    tasks.signal(CONFIG_SIGNAL);
  }

  *#load(changesBlob: string, sequence: number): Task<void> {
    for (;;) {
      const change = yield* this.#tryLoad(changesBlob);
      if (change.ok) {
        this.#setLoadProblem(undefined);
        this.#loading = undefined;
        this.#log.supply(change.value);
        this.#handleProgress();
        return;
      }
      this.#setLoadProblem(`the change list of CONFIG record ${sequence} ${change.reason}`);
      yield* pause(RETRY_MS);
    }
  }

  #setLoadProblem(problem: string | undefined): void {
    if (problem === this.#loadProblem) return;
    const { outbox, tasks } = this.#deps.context;
    this.#loadProblem = problem;
    if (problem !== undefined) {
      outbox.count("ringwall_config_unreadable_total");
      outbox.log("error", problem);
    }
    this.#deps.changed?.();
    tasks.signal(CONFIG_SIGNAL);
  }

  *#tryLoad(changesBlob: string): Task<Result<TreeChange>> {
    try {
      const reading = yield* readBlob(this.#deps.context.names, changesBlob);
      return reading.ok
        ? success(readChange(readChangeList(reading.bytes)))
        : failure(reading.problem);
    } catch (error) {
      return failure(`can't be read: ${messageOf(error)}`);
    }
  }
}
