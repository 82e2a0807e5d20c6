import type { Bus } from "@ringwall/bus/store";

/** Notes in the store that a backup was made now, for `ringwall status`. Rejects if NATS does not store it. */
export async function recordBackup(bus: Bus): Promise<void> {
  await bus.jsm.jetstream().publish(bus.names.lastBackup, "");
}
