import { messageOf } from "@ringwall/basics";
import type { StreamName } from "@ringwall/streams";
import { isClustered, isCutOff } from "../connection/cluster-info.ts";
import type { Bus } from "../connection/connect.ts";
import type { Outage } from "../connection/failover-policy.ts";
import { leaderInfo } from "../driver/leader.ts";
import { isDenied, isStreamNotFound } from "../errors.ts";

/** The streams that a change passes on its way to the hosts. */
const STREAMS: readonly StreamName[] = ["CONFIG", "REGISTRY", "RENDERED", "VERSIONS", "OWNERS"];
/** Longer than an election, which nats-server starts 4 to 9 s after it last heard from a leader. */
const PATIENCE_MS = 15_000;

/**
 * Checks that a service reaches the streams' leaders through its server. Its readers cannot tell: a
 * consumer on a cut-off server keeps sending heartbeats, but no new messages.
 */
export class StreamAccess {
  readonly #bus: Bus;
  #probed = 0;
  #isProbing = false;
  /** These two outlast a disconnection, during which the client knows nothing of its server. */
  #isClustered = false;
  #cutOff = "";
  #failure: { readonly reason: string; readonly sinceMs: number } | undefined;

  constructor(bus: Bus) {
    this.#bus = bus;
  }

  get outage(): Outage | undefined {
    if (this.#failure === undefined) return undefined;
    const { reason, sinceMs } = this.#failure;
    return { reason, forMs: performance.now() - sinceMs, patienceMs: PATIENCE_MS };
  }

  /** Why the service's view of the streams may be stale; empty if it is current. */
  get problem(): string {
    const { outage } = this;
    if (outage === undefined) return "";
    return this.#cutOff || (outage.forMs < PATIENCE_MS ? "" : outage.reason);
  }

  /** Probes the next stream, or the one that failed last. Call it every second. */
  poll(): void {
    const { nc, connected } = this.#bus;
    if (connected) this.#isClustered = isClustered(nc);
    if (isCutOff(nc.info))
      this.#cutOff = `NATS server ${nc.info?.server_name} has lost contact with the other servers`;
    if (!this.#isClustered) this.#failure = undefined;
    else if (!this.#isProbing) void this.#probe();
  }

  async #probe(): Promise<void> {
    const bus = this.#bus;
    const stream = bus.names.stream(STREAMS[this.#probed % STREAMS.length] ?? "CONFIG");
    const sinceMs = this.#failure?.sinceMs ?? performance.now();
    this.#isProbing = true;
    try {
      await bus.rejectOnReconnect(leaderInfo(bus, stream));
    } catch (error) {
      // The topology check and the readers report these two, and another server would not help.
      if (!isStreamNotFound(error) && !isDenied(error)) {
        const reason = `cannot reach the leader of ${stream}: ${messageOf(error)}`;
        this.#failure = { reason, sinceMs };
        return;
      }
    } finally {
      this.#isProbing = false;
    }
    this.#failure = undefined;
    this.#cutOff = "";
    this.#probed += 1;
  }
}
