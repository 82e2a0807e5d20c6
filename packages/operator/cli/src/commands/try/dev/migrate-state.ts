import type { StateDirectory } from "@ringwall/devenv";
import { initKeys } from "@ringwall/keys";
import {
  listUnmigratedStreams,
  migrateStore,
  readControlAccount,
  StoreConflict,
} from "@ringwall/server-setup";

/** Migrates a format 1 store before nats-server starts. Returns the lines to show. */
export async function migrateState(
  state: StateDirectory,
  prefix: string,
  url: string,
): Promise<string[]> {
  if ((await listUnmigratedStreams(state.nats, prefix)).length === 0) return [];
  await initKeys(state.keys, { prefix, url, nowMs: Date.now() });
  const account = await readControlAccount(state.keys, prefix);
  try {
    // The lock on the state directory excludes any other `ringwall dev`.
    const options = { store: state.nats, prefix, account, dryRun: false, assumeStopped: true };
    const { streams, setAside } = await migrateStore(options);
    return [
      `migrated ${streams.length} streams from store format 1`,
      ...(setAside === null
        ? []
        : [`existing format 2 streams hold no configuration and were moved to ${setAside}`]),
    ];
  } catch (error) {
    if (!(error instanceof StoreConflict)) throw error;
    return [`${error.message}; using format 2 and leaving format 1 untouched`];
  }
}
