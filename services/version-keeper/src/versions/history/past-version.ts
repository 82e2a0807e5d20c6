import type { StoredRecord } from "@ringwall/actor";
import { readVersionRecord } from "@ringwall/streams";
import { type Inputs, toHex } from "@ringwall/wire";

/** One version of a workload as recorded in VERSIONS. Digests are hex strings. */
export interface PastVersion {
  readonly epoch: bigint;
  readonly fromVersion: number;
  readonly version: number;
  /** Empty for a first version and after a removal. */
  readonly fromDigest: string;
  /** Empty for a removal. */
  readonly digest: string;
  readonly inputs: Inputs | undefined;
  readonly timeUnixMs: bigint;
}

/**
 * Extracts a workload's version change from a VERSIONS record, or returns undefined if it has none.
 */
export function pastVersion(record: StoredRecord, workload: string): PastVersion | undefined {
  const content = readVersionRecord(record);
  if (content?.case !== "batch") return undefined;
  const batch = content.value;
  const { epoch, inputs, timeUnixMs } = batch;
  for (const { fromDigest, toDigest, advances } of batch.steps) {
    const advance = advances.find((one) => one.workload === workload);
    if (advance !== undefined) {
      return {
        epoch,
        fromVersion: Number(advance.fromVersion),
        version: Number(advance.toVersion),
        fromDigest: toHex(fromDigest),
        digest: toHex(toDigest),
        inputs,
        timeUnixMs,
      };
    }
  }
  const gone = batch.tombstones.find((one) => one.workload === workload);
  if (gone === undefined) return undefined;
  const version = Number(gone.version);
  return { epoch, fromVersion: version, version, fromDigest: "", digest: "", inputs, timeUnixMs };
}
