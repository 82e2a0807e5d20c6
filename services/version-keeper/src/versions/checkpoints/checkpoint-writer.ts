import { attempt, EffectFailed, pauseUntilTick, streamState, type Task } from "@ringwall/actor";
import { append, encodeCheckpointParts, encodeConfigCheckpoint } from "@ringwall/streams";
import { fromHex } from "@ringwall/wire";
import { commitInputs } from "../../commits/summaries.ts";
import type { KeeperLogs } from "../../context.ts";
import type { HoldMonitor } from "../../held/hold-monitor.ts";
import { LogTrimmer } from "./log-trimmer.ts";

interface CheckpointProgress {
  covered: number;
  records: number;
  atMs: number;
}

/**
 * Writes checkpoints while this instance is the writer, alternating between slots `a` and `b`,
 * and trims the logs below the older checkpoint. Writes none while the control plane is held,
 * because a checkpoint must never confirm a state that is in doubt.
 */
export class CheckpointWriter {
  readonly #context: KeeperLogs;
  readonly #held: HoldMonitor;
  readonly #isWriter: () => boolean;
  readonly #trimmer: LogTrimmer;
  #progress: CheckpointProgress | undefined;
  #configAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: KeeperLogs, held: HoldMonitor, isWriter: () => boolean) {
    this.#context = context;
    this.#held = held;
    this.#isWriter = isWriter;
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
    yield* this.#trimmer.measure();
    if (this.#isWriter()) yield* this.#trimmer.trim();
    if (this.#mayWrite() && this.#isConfigDue()) yield* this.#writeConfig();
    if (this.#mayWrite() && this.#isDue()) yield* this.#writeVersions();
    if (this.#mayWrite()) yield* this.#emptyLeftoverParts();
  }

  /** Overwrites unused parts. Readers would not see a purge, and would keep outdated fences. */
  *#emptyLeftoverParts(): Task<void> {
    for (const { subject, sequence } of this.#context.checkpoints.leftoverParts()) {
      yield* this.#store(subject, new Uint8Array(0), sequence);
    }
  }

  #mayWrite(): boolean {
    return this.#isWriter() && this.#held.isClear;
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
    yield* this.#store(names.checkpoint("config", aIsOlder ? "a" : "b", 0), payload);
    this.#configAtMs = moment().monotonicMs;
    outbox.count("ringwall_checkpoints_total", { kind: "config" });
  }

  /** False while the heads do not match the log's last inputs. */
  #isWhole(): boolean {
    const { epoch, inputs, suspicion, isEpochOpen, isBatchOpen } = this.#context.versions;
    return epoch > 0n && inputs !== undefined && !suspicion && !isEpochOpen && !isBatchOpen;
  }

  #isDue(): boolean {
    const { checkpoints, versions, options, moment } = this.#context;
    const { epoch, records, lastSequence } = versions;
    if (!this.#isWhole()) return false;
    const nowMs = moment().monotonicMs;
    const [newest] = checkpoints.complete();
    if (newest === undefined || newest.epoch < epoch) return true;
    const seen = this.#progress;
    if (seen === undefined || seen.covered !== newest.coveredSequence) {
      this.#progress = { covered: newest.coveredSequence, records, atMs: nowMs };
      return false;
    }
    const { checkpointRecords, checkpointMs } = options;
    const waited = nowMs - seen.atMs >= checkpointMs || this.#trimmer.isOverLimit;
    return records - seen.records >= checkpointRecords || (waited && lastSequence > seen.covered);
  }

  *#writeVersions(): Task<void> {
    const { checkpoints, versions: log, names, moment, outbox } = this.#context;
    const versions = yield* streamState("VERSIONS");
    const config = yield* streamState("CONFIG");
    const { registry } = this.#held;
    if (registry === undefined || !this.#mayWrite() || !this.#isWhole()) return;
    const { epoch, inputs, rendered, records, lastSequence: covered } = log;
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
    const slot = checkpoints.complete()[0]?.slot === "a" ? "b" : "a";
    const parts = yield* encodeCheckpointParts(frame, log.headsToStore());
    for (const [index, payload] of parts.entries()) {
      yield* this.#store(names.checkpoint("version", slot, index), payload);
    }
    // Records appended during the write count towards the next checkpoint.
    this.#progress = { covered, records, atMs: moment().monotonicMs };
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
