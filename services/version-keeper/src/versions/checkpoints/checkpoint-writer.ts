import { attempt, EffectFailed, pauseUntilTick, streamState, type Task } from "@ringwall/actor";
import { append, encodeCheckpointParts, encodeConfigCheckpoint } from "@ringwall/streams";
import { fromHex } from "@ringwall/wire";
import { commitInputs } from "../../commits/summaries.ts";
import type { KeeperLogs } from "../../context.ts";
import type { HoldMonitor } from "../../held/hold-monitor.ts";
import type { KeeperPartition } from "../keeper-partition.ts";
import { LogTrimmer } from "./log-trimmer.ts";

/** The logs that this instance currently checkpoints. */
interface Owned {
  readonly partitions: readonly number[];
  readonly config: boolean;
}

interface CheckpointProgress {
  covered: number;
  records: number;
  atMs: number;
}

/**
 * Writes checkpoints for the logs that this instance owns, alternating between slots `a` and `b`,
 * and trims each log below its older checkpoint. Writes none while the control plane is held,
 * because a checkpoint must never confirm a state that is in doubt.
 */
export class CheckpointWriter {
  readonly #context: KeeperLogs;
  readonly #held: HoldMonitor;
  readonly #owned: () => Owned;
  readonly #progress = new Map<number, CheckpointProgress>();
  readonly #trimmer: LogTrimmer;
  #configAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: KeeperLogs, held: HoldMonitor, owned: () => Owned) {
    this.#context = context;
    this.#held = held;
    this.#owned = owned;
    this.#trimmer = new LogTrimmer(context);
  }

  /** Starts the periodic checkpoint and trim task. */
  start(): void {
    this.#context.tasks.start(this.#run());
  }

  /** Call when a write failed because the store is full. The next pass trims as much as it can. */
  makeRoom(): void {
    this.#trimmer.makeRoom();
  }

  *#run(): Task<never> {
    const { options, outbox } = this.#context;
    for (;;) {
      yield* pauseUntilTick(options.checkpointLookMs);
      const failure = yield* attempt(this.#runPass());
      if (failure instanceof EffectFailed) {
        outbox.count("ringwall_checkpoints_failed_total");
        outbox.log("warn", `a checkpoint was not written: ${failure.message}`);
      }
    }
  }

  /** Runs one pass. Trims first, because a full store would reject the checkpoints. */
  *#runPass(): Task<void> {
    const { versions } = this.#context;
    yield* this.#trimmer.measure();
    for (const partition of this.#owned().partitions) {
      yield* this.#trimmer.trim(partition, versions.partition(partition));
    }
    if (this.#owned().config && this.#mayWrite() && this.#isConfigDue()) yield* this.#writeConfig();
    for (const partition of this.#owned().partitions) {
      const partitionLog = versions.partition(partition);
      if (this.#mayWrite() && this.#isDue(partition, partitionLog)) {
        yield* this.#writePartition(partition, partitionLog);
      }
      if (this.#mayWrite()) yield* this.#emptyLeftoverParts(partition);
    }
  }

  /** Overwrites unused parts. Readers would not see a purge, and would keep outdated fences. */
  *#emptyLeftoverParts(partition: number): Task<void> {
    for (const { subject, sequence } of this.#context.checkpoints.leftoverParts(partition)) {
      yield* this.#store(subject, new Uint8Array(0), sequence);
    }
  }

  #mayWrite(): boolean {
    return this.#held.isClear;
  }

  #isConfigDue(): boolean {
    const { config, checkpoints, moment, options } = this.#context;
    const { head, generation, lastSequence } = config.log;
    if (head === undefined) return false;
    const written = [...checkpoints.configs.values()];
    const newest = written.filter(({ inputs }) => inputs?.generation === generation);
    const behind = newest.every(({ coveredSequence }) => Number(coveredSequence) < lastSequence);
    const waitedMs = moment().monotonicMs - this.#configAtMs;
    return newest.length === 0 || (behind && waitedMs >= options.checkpointMs);
  }

  *#writeConfig(): Task<void> {
    const { config, checkpoints, names, moment, outbox } = this.#context;
    const created = yield* streamState("CONFIG");
    const { registry } = this.#held;
    const { head, lastSequence } = config.log;
    if (head === undefined || registry === undefined) return;
    const inputs = commitInputs(config.log, head);
    inputs.registryRevision = BigInt(registry.lastSequence);
    const payload = encodeConfigCheckpoint({
      streamCreatedUnixNs: created.createdUnixNs,
      coveredSequence: BigInt(lastSequence),
      inputs,
      commits: BigInt(config.log.commits.length),
      treeSha256: fromHex(head.treeSha256),
      registryCreatedUnixNs: registry.createdUnixNs,
    });
    const a = checkpoints.configs.get("a");
    const b = checkpoints.configs.get("b");
    const aIsOlder = a === undefined || (b !== undefined && a.coveredSequence <= b.coveredSequence);
    yield* this.#store(names.checkpoint("config", 0, aIsOlder ? "a" : "b", 0), payload);
    this.#configAtMs = moment().monotonicMs;
    outbox.count("ringwall_checkpoints_total", { kind: "config" });
  }

  #isDue(partition: number, partitionLog: KeeperPartition): boolean {
    const { checkpoints, options, moment } = this.#context;
    const { epoch, inputs, suspicion, records, lastSequence, isEpochOpen } = partitionLog;
    if (epoch === 0n || inputs === undefined || suspicion !== undefined || isEpochOpen) {
      return false;
    }
    const nowMs = moment().monotonicMs;
    const stored = checkpoints.ofPartition(partition);
    const [newest] = stored;
    if (newest === undefined || newest.epoch < epoch) return true;
    if (stored.some(({ isOversized }) => isOversized)) return true;
    const seen = this.#progress.get(partition);
    if (seen === undefined || seen.covered !== newest.coveredSequence) {
      const { coveredSequence } = newest;
      this.#progress.set(partition, { covered: coveredSequence, records, atMs: nowMs });
      return false;
    }
    const { checkpointRecords, checkpointMs } = options;
    const waited = nowMs - seen.atMs >= checkpointMs || this.#trimmer.isOverLimit;
    return records - seen.records >= checkpointRecords || (waited && lastSequence > seen.covered);
  }

  *#writePartition(partition: number, partitionLog: KeeperPartition): Task<void> {
    const { checkpoints, names, moment, outbox } = this.#context;
    const versions = yield* streamState("VERSIONS");
    const config = yield* streamState("CONFIG");
    const { registry } = this.#held;
    if (registry === undefined || !this.#mayWrite()) return;
    const { epoch, inputs, rendered, records, lastSequence: covered } = partitionLog;
    const frame = {
      epoch,
      streamCreatedUnixNs: versions.createdUnixNs,
      coveredSequence: BigInt(covered),
      ...(inputs && { inputs }),
      ...(rendered && { rendered }),
      registryCreatedUnixNs: registry.createdUnixNs,
      configCreatedUnixNs: config.createdUnixNs,
    };
    // Use the empty slot, or overwrite the older checkpoint.
    const slot = checkpoints.ofPartition(partition)[0]?.slot === "a" ? "b" : "a";
    const parts = yield* encodeCheckpointParts(frame, partitionLog.headsToStore());
    for (const [index, payload] of parts.entries()) {
      yield* this.#store(names.checkpoint("version", partition, slot, index), payload);
    }
    // Records appended during the write count towards the next checkpoint.
    this.#progress.set(partition, { covered, records, atMs: moment().monotonicMs });
    outbox.count("ringwall_checkpoints_total", { kind: "version" });
  }

  *#store(
    subject: string,
    payload: Uint8Array,
    sequence: number = this.#context.checkpoints.sequence(subject),
  ): Task<void> {
    yield* append({
      stream: "CHECKPOINTS",
      subject,
      payload,
      headers: { "Rw-Type": "Checkpoint" },
      fence: { sequence, write: this.#context.nextWrite() },
    });
  }
}
