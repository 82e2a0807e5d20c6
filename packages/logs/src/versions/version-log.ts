import type { StoredRecord } from "@ringwall/actor";
import { ALL_PARTITIONS, type Names, PARTITIONS } from "../names.ts";
import { readVersionRecord } from "../records.ts";
import type { PartitionLog, VersionChange } from "./partition-log.ts";

/** What taking a record did. */
export interface TakenVersion<Log> {
  readonly partition: number;
  readonly log: Log;
  /** Undefined if the record did not count. */
  readonly change: VersionChange | undefined;
}

/** Fold of all of VERSIONS: every instance has every partition. */
export class VersionLog<Log extends PartitionLog> {
  readonly partitions: readonly Log[];
  readonly #prefix: string;

  /** `create` makes the fold of a partition that begins with nothing. */
  constructor(names: Names, create: (partition: number) => Log) {
    this.#prefix = names.version(0).slice(0, -1);
    this.partitions = ALL_PARTITIONS.map((partition) => create(partition));
  }

  /** The partition; throws RangeError when there is none of this number. */
  partition(partition: number): Log {
    const found = this.partitions[partition];
    if (found === undefined) {
      throw new RangeError(`partition ${partition} is not one of 0 to ${PARTITIONS - 1}`);
    }
    return found;
  }

  /** Takes a record of the log; repeats are fine. Undefined if it can't be read. */
  fold(record: StoredRecord): TakenVersion<Log> | undefined {
    const partition = Number(record.subject.slice(this.#prefix.length));
    const log = this.partitions[partition];
    const read = readVersionRecord(record);
    return log === undefined || read === undefined
      ? undefined
      : { partition, log, change: log.fold(read, record) };
  }
}
