import { create, toBinary } from "@bufbuild/protobuf";
import { attempt, EffectFailed, readLast, type Task } from "@ringwall/actor";
import { append, readAlertState } from "@ringwall/streams";
import { type AlertState, AlertStateSchema } from "@ringwall/wire";
import type { KeeperContext } from "../context.ts";

/** Keeps the alert sender's state in one fenced record, so that any instance can continue from it. */
export class AlertStore {
  readonly #context: KeeperContext;
  /** Change it in place, then call `save`. `load` may replace it. */
  state: AlertState = create(AlertStateSchema);
  /** Why the last write failed; empty if it succeeded. */
  problem = "";
  #sequence = 0;
  #stored: Uint8Array = new Uint8Array();

  constructor(context: KeeperContext) {
    this.#context = context;
  }

  /**
   * Reads the record and adopts it if another writer has continued the state. If the record was
   * lost or restored from a backup, the newer state in memory stays. Throws EffectFailed.
   */
  *load(): Task<void> {
    const record = yield* readLast("BLOBS", this.#context.names.alertState);
    const stored = record && readAlertState(record);
    this.#sequence = record?.sequence ?? 0;
    this.#stored = record?.payload ?? new Uint8Array();
    if (stored === undefined) return;
    const { revision, writer } = this.state;
    if (stored.revision > revision || (stored.revision === revision && stored.writer !== writer)) {
      this.state = stored;
    }
  }

  /**
   * Stores the state if it has changed. Returns false if another write came first, in which case
   * the state was loaded again. Other failures only set `problem`, because alerts must go out while
   * the store is full. Throws EffectFailed.
   */
  *save(): Task<boolean> {
    const { names, instance, nextWrite, outbox } = this.#context;
    const { state } = this;
    if (Buffer.compare(toBinary(AlertStateSchema, state), this.#stored) === 0) {
      this.problem = "";
      return true;
    }
    // A failed write keeps its revision, so that retries never outrank another instance's state.
    if (this.problem === "") state.revision += 1n;
    state.writer = instance;
    const payload = toBinary(AlertStateSchema, state);
    const fence = { sequence: this.#sequence, write: nextWrite() };
    const sequence = yield* attempt(
      append({ stream: "BLOBS", subject: names.alertState, payload, headers: {}, fence }),
    );
    if (!(sequence instanceof EffectFailed)) {
      this.#sequence = sequence;
      this.#stored = payload;
      this.problem = "";
    } else if (sequence.code === "fence-lost") {
      yield* this.load();
      return false;
    } else if (this.problem === "") {
      this.problem = `the alert state can't be stored (${sequence.code})`;
      outbox.log("warn", this.problem);
    }
    return true;
  }
}
