import { fromBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import {
  type EpochBegin,
  type Inputs,
  type LogPosition,
  type VersionBatch,
  VersionRecordSchema,
} from "@ringwall/wire";
import { hex, short } from "./hex.ts";
import { isBelow } from "./inputs.ts";
import { Violation } from "./violation.ts";

/** A workload's current version. An empty digest means that the workload was removed. */
export interface LogHead {
  readonly version: bigint;
  readonly digest: string;
}

/** The state that results from replaying the version log. */
export interface LogFold {
  epoch: bigint;
  readonly heads: Map<string, LogHead>;
  /** The workloads whose heads need not match `inputs`. */
  readonly waiting: Set<string>;
  inputs: Inputs | undefined;
  rendered: LogPosition | undefined;
  /** True while the last record is incomplete and continuation records are expected. */
  open: boolean;
}

/** The id under which the start of an epoch stores the highest forgotten version. */
const FLOOR = "*";

/**
 * Reference model of VERSIONS: its heads, and every body that it ever named. Unlike
 * the services, it forgets no removed workload within an epoch.
 */
export class VersionOracle {
  fold = emptyFold();
  readonly #named = new Map<string, Set<string>>();
  readonly #bodies = new Set<string>();
  /** Each record's predecessor, across all incarnations of the stream. */
  readonly #before = new Map<StoredRecord, StoredRecord | undefined>();
  #last: StoredRecord | undefined;
  /** How often a workload returned after the version-keeper had forgotten it. */
  returns = 0;
  #lives = 0;
  #renderedLost = false;

  /** True if the log named this body for this version at any time. */
  named(workload: string, epoch: bigint, version: bigint, digest: string): boolean {
    return this.#named.get(`${workload} ${epoch} ${version}`)?.has(digest) === true;
  }

  /** Returns the bodies that the log named for this version at any time. */
  bodiesOf(workload: string, epoch: bigint, version: bigint): string[] {
    return [...(this.#named.get(`${workload} ${epoch} ${version}`) ?? [])];
  }

  /** True if the log named this body for any version of a workload at any time. */
  namedBody(workload: string, digest: string): boolean {
    return this.#bodies.has(`${workload} ${digest}`);
  }

  /** Applies a newly stored record. Returns true if it completes a batch. */
  take(record: StoredRecord): boolean {
    this.#before.set(record, this.#last);
    this.#last = record;
    const { record: content } = fromBinary(VersionRecordSchema, record.payload);
    const { fold } = this;
    switch (content.case) {
      case "epochBegin":
        this.#begin(fold, content.value, `VERSIONS ${record.sequence}`);
        return false;
      case "batch": {
        const counts = this.#batch(fold, content.value, `VERSIONS ${record.sequence}`);
        return counts && !fold.open;
      }
      default:
        throw new Violation("I2", `VERSIONS ${record.sequence} says nothing`);
    }
  }

  /**
   * Rebuilds the state after VERSIONS was recreated or rolled back. `records` is the stream's new
   * content, in order. Throws RangeError for a record that was never passed to `take`; records are
   * compared by object identity.
   */
  regressed(records: Iterable<StoredRecord>): void {
    this.#lives += 1;
    this.fold = emptyFold();
    this.#last = undefined;
    for (const record of records) {
      if (!this.#before.has(record)) {
        throw new RangeError(`VERSIONS ${record.sequence} was never stored`);
      }
      this.#last = record;
    }
    for (const record of this.#upTo(this.#last)) this.#foldAgain(record);
  }

  #foldAgain(record: StoredRecord): void {
    const { record: content } = fromBinary(VersionRecordSchema, record.payload);
    const { fold } = this;
    if (content.case === "epochBegin") {
      this.#begin(fold, content.value, `restored VERSIONS ${record.sequence}`);
    } else if (content.case === "batch" && content.value.epoch === fold.epoch) {
      this.#fold(fold, content.value);
    }
  }

  /**
   * Returns the whole log that ends in `last`, including trimmed records. Follows the recorded
   * predecessors, because the most recent log may belong to a different incarnation.
   */
  #upTo(last: StoredRecord | undefined): StoredRecord[] {
    const log: StoredRecord[] = [];
    for (let record = last; record !== undefined;) {
      log.push(record);
      record = this.#before.get(record);
    }
    return log.reverse();
  }

  /** Notes that RENDERED was recreated or rolled back, so its sequence numbers may be reused. */
  renderedRegressed(): void {
    this.#renderedLost = true;
  }

  #begin(fold: LogFold, begin: EpochBegin, where: string): void {
    const goesOn = begin.epoch === fold.epoch && fold.open;
    if (begin.epoch <= fold.epoch && !goesOn) {
      throw new Violation("I1", `${where} begins epoch ${begin.epoch} after ${fold.epoch}`);
    }
    if (!goesOn) {
      fold.heads.clear();
      fold.waiting.clear();
    }
    fold.epoch = begin.epoch;
    fold.inputs = begin.inputs;
    fold.rendered = undefined;
    fold.open = begin.more;
    for (const { workload, version, digest, isWaiting } of begin.heads) {
      if (isWaiting) fold.waiting.add(workload);
      if (version > 0n) this.#name(fold, workload, { version, digest: hex(digest) });
    }
  }

  /** Checks and applies a batch. Returns false if readers ignore the batch. */
  #batch(fold: LogFold, batch: VersionBatch, where: string): boolean {
    if (batch.epoch !== fold.epoch && this.#lives > 0) {
      // After the stream was recreated or rolled back, a retried write can pass the fence because
      // the sequence matches by coincidence. All readers ignore a batch from a different epoch.
      return false;
    }
    if (batch.epoch !== fold.epoch) {
      throw new Violation("I10", `${where} is of epoch ${batch.epoch}, the log of ${fold.epoch}`);
    }
    for (const { fromDigest, advances } of batch.steps) {
      for (const { workload, fromVersion, toVersion } of advances) {
        const head = fold.heads.get(workload) ?? { version: 0n, digest: "" };
        const isForgotten = fromVersion === 0n && head.version > 0n && head.digest === "";
        if (isForgotten) this.returns += 1;
        if ((head.version !== fromVersion && !isForgotten) || head.digest !== hex(fromDigest)) {
          const words = `${where} steps ${workload} from ${fromVersion} ${short(hex(fromDigest))}`;
          throw new Violation("I10", `${words}, its head is ${head.version} ${short(head.digest)}`);
        }
        const highest = head.version || (fold.heads.get(FLOOR)?.version ?? 0n);
        if (toVersion <= highest) {
          throw new Violation("I1", `${where} steps ${workload} from ${highest} to ${toVersion}`);
        }
      }
    }
    this.#checkPosition(fold, batch, where);
    if (fold.inputs !== undefined && isBelow(batch.inputs, fold.inputs)) {
      throw new Violation("I11", `${where} is of inputs below those of the record before it`);
    }
    this.#fold(fold, batch);
    return true;
  }

  #checkPosition(fold: LogFold, { rendered }: VersionBatch, where: string): void {
    const last = fold.rendered;
    if (last === undefined || rendered === undefined || fold.open || this.#renderedLost) return;
    const same = rendered.streamCreatedUnixNs === last.streamCreatedUnixNs;
    // Settling an agent's claim repeats the position. A lower one would apply a batch twice.
    if (same && rendered.sequence < last.sequence) {
      const words = `${where} takes RENDERED ${rendered.sequence} after ${last.sequence}`;
      throw new Violation("I6", words);
    }
  }

  #fold(fold: LogFold, batch: VersionBatch): void {
    for (const { toDigest, advances } of batch.steps) {
      for (const { workload, toVersion } of advances) {
        this.#name(fold, workload, { version: toVersion, digest: hex(toDigest) });
        fold.waiting.delete(workload);
      }
    }
    for (const { workload, version } of batch.tombstones) {
      fold.heads.set(workload, { version, digest: "" });
    }
    for (const { workload } of [...batch.tombstones, ...batch.refused])
      fold.waiting.delete(workload);
    for (const workload of batch.accepted) fold.waiting.delete(workload);
    for (const workload of batch.waiting) fold.waiting.add(workload);
    fold.epoch = batch.epoch;
    fold.open = batch.more;
    if (!batch.more) {
      fold.inputs = batch.inputs;
      fold.rendered = batch.rendered;
    }
  }

  #name(fold: LogFold, workload: string, head: LogHead): void {
    fold.heads.set(workload, head);
    const key = `${workload} ${fold.epoch} ${head.version}`;
    const named = this.#named.get(key) ?? new Set();
    this.#named.set(key, named.add(head.digest));
    this.#bodies.add(`${workload} ${head.digest}`);
    if (named.size > 1 && this.#lives === 0) {
      throw new Violation("I2", `the log names ${named.size} bodies for ${key}`);
    }
  }
}

function emptyFold(): LogFold {
  const [heads, waiting] = [new Map<string, LogHead>(), new Set<string>()];
  return { epoch: 0n, heads, waiting, inputs: undefined, rendered: undefined, open: false };
}
