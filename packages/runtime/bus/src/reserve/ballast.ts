/**
 * NATS reserves no room for a stream: `max_bytes` is only counted when streams are created, and every
 * write is compared with the total use. So room is kept by filling it with records that can be deleted.
 * See `wouldExceedLimits` in https://github.com/nats-io/nats-server/blob/main/server/jetstream.go
 */
import type { Bus } from "../connection/connect.ts";

/** Size of one record of ballast. */
export const BALLAST_PART_BYTES = 256 * 1024;

/** A quarantine stores a new manifest and a version for every workload. */
const BYTES_PER_WORKLOAD = 4 * 1024;
const MIN_BYTES = 1024 * 1024;
const MAX_BYTES = 64 * 1024 * 1024;

/** The most of the stored bytes that may be ballast, so that it cannot fill a small store itself. */
const MAX_SHARE = 1 / 8;

/** The records of ballast that a store has, and the number that it should have. */
export interface Ballast {
  readonly subjects: ReadonlySet<string>;
  readonly wantedParts: number;
}

/** Reads the ballast from BLOBS. Rejects if NATS does not answer. */
export async function fetchBallast(bus: Bus): Promise<Ballast> {
  const { jsm, names, nc } = bus;
  const [blobs, registry, config, { storage }] = await Promise.all([
    jsm.streams.info(names.stream("BLOBS"), { subjects_filter: names.ballast("*") }),
    jsm.streams.info(names.stream("REGISTRY")),
    jsm.streams.info(names.stream("CONFIG")),
    jsm.getAccountInfo(),
  ]);
  // A full cluster can delete nothing, and a store without a commit must stay empty for a restore.
  const isUseful = !nc.info?.cluster && config.state.messages > 0;
  const needed = Math.min(MAX_BYTES, MIN_BYTES + BYTES_PER_WORKLOAD * registry.state.messages);
  const bytes = Math.max(MIN_BYTES, Math.min(needed, storage * MAX_SHARE));
  return {
    subjects: new Set(Object.keys(blobs.state.subjects ?? {})),
    wantedParts: isUseful ? Math.floor(bytes / BALLAST_PART_BYTES) : 0,
  };
}
