import type { StreamInfo } from "@nats-io/jetstream";
import { type Bus, isStreamNotFound, leaderInfo } from "@ringwall/bus/store";
import { RESTORE_METADATA, type StreamName } from "@ringwall/streams";
import { ARCHIVED_STREAMS } from "./archive/format.ts";

/** Returns a stream's state from its leader, or undefined if the stream does not exist. */
export async function findStream(bus: Bus, stream: StreamName): Promise<StreamInfo | undefined> {
  try {
    return await leaderInfo(bus, bus.names.stream(stream));
  } catch (error) {
    if (isStreamNotFound(error)) return undefined;
    throw error;
  }
}

/** Returns whether a restore has begun and not finished. */
export async function isRestoreUnfinished(bus: Bus): Promise<boolean> {
  const owners = await findStream(bus, "OWNERS");
  return owners?.config.metadata?.[RESTORE_METADATA.unfinished] !== undefined;
}

/** Returns the streams that hold more than what the services of a new installation write. */
export async function findUsedStreams(bus: Bus): Promise<StreamName[]> {
  const { names } = bus;
  const housekeeping: Partial<Record<StreamName, readonly string[]>> = {
    REGISTRY: [names.registryOwners],
    BLOBS: [names.alertState, names.lastBackup],
    CONTENT: [names.content("trial", 0)],
  };
  const used: StreamName[] = [];
  for (const stream of ARCHIVED_STREAMS) {
    const info = await findStream(bus, stream);
    if (info === undefined || info.state.messages === 0) continue;
    let others = info.state.messages;
    for (const filter of housekeeping[stream] ?? []) {
      const { state } = await bus.jsm.streams.info(names.stream(stream), {
        subjects_filter: filter,
      });
      others -= Object.keys(state.subjects ?? {}).length;
    }
    if (others > 0) used.push(stream);
  }
  return used;
}
