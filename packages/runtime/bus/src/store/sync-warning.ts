import { messageOf } from "@ringwall/basics";
import { fetchMonitorPage, field } from "../servers/monitor-page.ts";

/** Services ask while they start, when the machine is busiest. */
const TIMEOUT_MS = 5000;
const RECHECK_MS = 10_000;

/** Keeps a service's `syncWarning` current. The endpoint's name may not resolve at start-up. */
export class SyncCheck {
  readonly #monitorUrl: string;
  #warning: string | undefined;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(monitorUrl: string) {
    this.#monitorUrl = monitorUrl;
  }

  get warnings(): readonly string[] {
    return this.#warning === undefined ? [] : [this.#warning];
  }

  async run(nowMs: number): Promise<void> {
    this.#checkedMs = nowMs;
    this.#warning = await syncWarning(this.#monitorUrl);
  }

  /** Checks again while there is a warning. Call it frequently. */
  poll(nowMs: number): void {
    if (this.#warning !== undefined && nowMs - this.#checkedMs >= RECHECK_MS) void this.run(nowMs);
  }
}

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
    return `cannot check whether nats-server syncs its store: ${monitorUrl} does not answer (${messageOf(error)})`;
  }
}
