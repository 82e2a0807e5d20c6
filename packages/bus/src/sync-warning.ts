import { fetchMonitorPage, field } from "./monitor-page.ts";

/** Services ask while they start, when the machine is busiest, and keep the warning. */
const TIMEOUT_MS = 5000;

/**
 * Returns a warning unless the server's monitoring endpoint confirms that it syncs every write to
 * disk. A client connection cannot see this setting.
 */
export async function syncWarning(monitorUrl: string): Promise<string | undefined> {
  try {
    const config = field(await fetchMonitorPage(monitorUrl, "/jsz", TIMEOUT_MS), "config");
    if (field(config, "sync_always") === true) return undefined;
    const intervalNs = field(config, "sync_interval");
    const every =
      typeof intervalNs === "number" ? `every ${intervalNs / 1e9} s` : "only periodically";
    return `nats-server syncs its store ${every}: a power failure can lose acknowledged writes; set sync_interval: always`;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return `cannot check whether nats-server syncs its store: ${monitorUrl} does not answer (${reason})`;
  }
}
