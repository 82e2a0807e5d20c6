import { fromBinary } from "@bufbuild/protobuf";
import type { Bus } from "@ringwall/bus";
import { PARTITIONS } from "@ringwall/streams";
import { VersionRecordSchema } from "@ringwall/wire";

/** Follows the records of VERSIONS as they are stored. */
export interface VersionWatch {
  /**
   * Waits until every partition has a record whose inputs reach `configSequence`. Returns the
   * number of workloads that advanced since the previous call.
   */
  reached(configSequence: bigint): Promise<number>;
}

/** Begins to follow VERSIONS. */
export async function watchVersions(bus: Bus): Promise<VersionWatch> {
  const sequences = new Map<string, bigint>();
  let advanced = 0;
  let changed: () => void = () => undefined;
  // Use a consumer: a plain subscription would receive records before they are stored.
  const inbox = `${bus.inboxPrefix}.versions`;
  bus.nc.subscribe(inbox, {
    callback: (_, { subject, data }) => {
      const { record } = fromBinary(VersionRecordSchema, data);
      if (record.case === "batch") {
        sequences.set(subject, record.value.inputs?.configSequence ?? 0n);
        for (const { advances } of record.value.steps) advanced += advances.length;
        changed();
      }
    },
  });
  const consumer = { deliver_subject: inbox, deliver_policy: "new", ack_policy: "none" } as const;
  await bus.jsm.consumers.add(bus.names.stream("VERSIONS"), { ...consumer, mem_storage: true });
  const isReached = (wanted: bigint) =>
    sequences.size === PARTITIONS && [...sequences.values()].every((each) => each >= wanted);
  return {
    async reached(wanted) {
      while (!isReached(wanted)) {
        await new Promise<void>((resolve) => {
          changed = resolve;
        });
      }
      const count = advanced;
      advanced = 0;
      return count;
    },
  };
}
