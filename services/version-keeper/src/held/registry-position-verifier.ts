import {
  parallel,
  readAt,
  readLast,
  type StreamState,
  streamState,
  type Task,
} from "@ringwall/actor";
import { TakeoverHistory } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { KeeperContext } from "../context.ts";
import { registryPositionKey, type StateReference } from "./state-reference.ts";

/** Maximum concurrent REGISTRY reads. */
const READ_CONCURRENCY = 32;

/**
 * Verifies that REGISTRY still has the same records at the revisions that other records reference.
 * This detects a stream that was rolled back and has grown again.
 */
export class RegistryPositionVerifier {
  readonly #context: KeeperContext;
  readonly #changed: () => void;
  readonly #owners: TakeoverHistory;
  #isRead = false;
  /**
   * For each checked position (see `registryPositionKey`), whether REGISTRY has the referenced record there.
   */
  readonly #matches = new Map<string, boolean>();

  /** `changed` is called once the partition takeover records have been read. */
  constructor(context: KeeperContext, changed: () => void) {
    this.#context = context;
    this.#changed = changed;
    this.#owners = new TakeoverHistory(context.names);
  }

  /** The positions (see `registryPositionKey`) that hold a different record from the one referenced. */
  get replaced(): ReadonlySet<string> {
    return new Set([...this.#matches].flatMap(([place, holds]) => (holds ? [] : [place])));
  }

  /** True once the partition takeover records have been read. */
  get isRead(): boolean {
    return this.#isRead;
  }

  /** Starts following the partition takeover records. */
  start(): void {
    const { tasks, names } = this.#context;
    tasks.keepFollowing(
      { stream: "REGISTRY", filters: [names.registryOwners], from: "last-per-subject" },
      {
        record: (record) => this.#owners.add(record),
        caughtUp: () => {
          this.#isRead = true;
          this.#changed();
        },
        lost: () => {
          this.#owners.clear();
          this.#isRead = false;
        },
      },
    );
  }

  /**
   * Discards successful checks so that they run again. Call when the store may have been replaced.
   */
  invalidate(): void {
    for (const [place, holds] of this.#matches) {
      if (holds) this.#matches.delete(place);
    }
  }

  /**
   * Checks the positions referenced within `generation`. Returns REGISTRY's stream state, or
   * undefined if the stream was replaced during the check. Throws EffectFailed.
   */
  *verify(named: readonly StateReference[], generation: bigint): Task<StreamState | undefined> {
    const state = yield* streamState("REGISTRY");
    const wanted = new Map<string, Inputs>();
    for (const each of named) {
      const place = registryPositionKey(each);
      if (place !== undefined && each.inputs.generation === generation)
        wanted.set(place, each.inputs);
    }
    for (const place of this.#matches.keys()) {
      if (!wanted.has(place)) this.#matches.delete(place);
    }
    const unsure = [...wanted].filter(([place]) => this.#matches.get(place) !== true);
    yield* parallel(this.#context.tasks, unsure, READ_CONCURRENCY, ([place, inputs]) =>
      this.#verifyPosition(place, inputs, state.lastSequence),
    );
    return this.#isRead ? state : undefined;
  }

  /** `end` is REGISTRY's last sequence before the call. */
  *#verifyPosition(place: string, inputs: Inputs, end: number): Task<void> {
    const record = yield* readAt("REGISTRY", Number(inputs.registryRevision));
    if (record !== undefined) {
      this.#matches.set(place, Math.trunc(record.timeUnixMs) === Number(inputs.registryTimeUnixMs));
    } else if (this.#isRead) {
      // A missing record was superseded by a later one for its key, so compare with the partition
      // takeovers instead. The end of a rolled-back stream proves nothing, as it may still grow.
      if (yield* this.#isLost(inputs, end)) {
        this.#matches.set(place, false);
      } else {
        this.#matches.delete(place);
      }
    }
  }

  *#isLost(inputs: Inputs, end: number): Task<boolean> {
    const verdict = this.#owners.verify(inputs, 0);
    const takeover = inputs.registryTakeover;
    if (verdict !== "unread" || takeover === undefined) return verdict === "lost";
    if (takeover.revision > end) return false;
    // Only the leader can tell a takeover that is lost from one that this reader has yet to receive.
    const { names } = this.#context;
    const owner = yield* readLast("REGISTRY", names.registryOwner(takeover.partition));
    const current = new TakeoverHistory(names);
    if (owner !== undefined) current.add(owner);
    return current.verify(inputs, end) === "lost";
  }
}
