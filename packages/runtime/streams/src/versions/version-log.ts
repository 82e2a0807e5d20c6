import type { StoredRecord, StreamState } from "@ringwall/actor";
import { PARTITIONS } from "@ringwall/wire/node";
import { ALL_PARTITIONS, type Names } from "../names.ts";
import { readVersionRecord } from "../records.ts";
import type { PartitionLog, VersionChange } from "./partition-log.ts";

/** The result of applying one VERSIONS record. */
export interface AppliedVersionRecord<Log> {
  readonly partition: number;
  readonly log: Log;
  /** Undefined if the record was ignored. */
  readonly change: VersionChange | undefined;
}

/** The replayed state of all of VERSIONS. Every service instance tracks every partition. */
export class VersionLog<Log extends PartitionLog> {
  readonly partitions: readonly Log[];
  /** The state of the stream when its reader last began to read it. */
  streamAtStart: StreamState | undefined;
  readonly #prefix: string;

  /** `create` returns the empty state of one partition. */
  constructor(names: Names, create: (partition: number) => Log) {
    this.#prefix = names.version(0).slice(0, -1);
    this.partitions = ALL_PARTITIONS.map((partition) => create(partition));
  }

  /** Returns a partition's state. Throws RangeError if the number is out of range. */
  partition(partition: number): Log {
    const found = this.partitions[partition];
    if (found === undefined) {
      throw new RangeError(`partition ${partition} is not one of 0 to ${PARTITIONS - 1}`);
    }
    return found;
  }

  /** Applies a record. Idempotent. Returns undefined if the record is unreadable. */
  fold(record: StoredRecord): AppliedVersionRecord<Log> | undefined {
    const partition = Number(record.subject.slice(this.#prefix.length));
    const log = this.partitions[partition];
    const read = readVersionRecord(record);
    return log === undefined || read === undefined
      ? undefined
      : { partition, log, change: log.fold(read, record) };
  }
}
