import { fromBinary } from "@bufbuild/protobuf";
import type { Bus } from "@ringwall/bus";
import { VersionRecordSchema } from "@ringwall/wire";

/** Follows the records of VERSIONS as they are stored. */
export interface VersionWatch {
  /**
   * Waits until a complete batch has inputs that reach `configSequence`. Returns the
   * number of workloads that advanced since the previous call.
   */
  reached(configSequence: bigint): Promise<number>;
}

/** Begins to follow VERSIONS. */
export async function watchVersions(bus: Bus): Promise<VersionWatch> {
  let reached = 0n;
  let advanced = 0;
  let changed: () => void = () => undefined;
  // Use a consumer: a plain subscription would receive records before they are stored.
  const inbox = `${bus.inboxPrefix}.versions`;
  bus.nc.subscribe(inbox, {
    callback: (_, { data }) => {
      const { record } = fromBinary(VersionRecordSchema, data);
      if (record.case === "batch") {
        if (!record.value.more) reached = record.value.inputs?.configSequence ?? 0n;
        for (const { advances } of record.value.steps) advanced += advances.length;
        changed();
      }
    },
  });
  const consumer = { deliver_subject: inbox, deliver_policy: "new", ack_policy: "none" } as const;
  await bus.jsm.consumers.add(bus.names.stream("VERSIONS"), { ...consumer, mem_storage: true });
  return {
    async reached(wanted) {
      while (reached < wanted) {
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
