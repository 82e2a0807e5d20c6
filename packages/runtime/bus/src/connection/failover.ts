import { repeatOnTick } from "@ringwall/actor";
import { isClustered, isCutOff } from "./cluster-info.ts";
import type { Bus, BusLog } from "./connect.ts";
import { FailoverPolicy, type Outage } from "./failover-policy.ts";

const TICK_MS = 1000;
/** A client's patience can shrink while it rests, as it does with a gateway that sends more pulses. */
const MAX_REST_MS = 30_000;
/** Counted in ticks, so that a stall of this process is not taken for the server's silence. */
const SILENT_TICKS = 4;

/** Options of `startFailover`. */
export interface FailoverOptions {
  readonly log: Pick<BusLog, "warn">;
  /** Returns for how long the client has not been served, or undefined while it is. */
  readonly outage?: () => Outage | undefined;
  /**
   * Pings an idle server every second, to leave a frozen or unreachable one after 5 s instead of 15.
   * That is too much traffic for a fleet of agents, and a long upload delays the answer. Default false.
   */
  readonly pings?: boolean;
  /** Returns for how long no outage can use up its patience. Checks pause meanwhile. Default 0. */
  readonly restMs?: () => number;
}

/**
 * Moves a connection to another server of its cluster whenever its own stops serving it, until the
 * connection closes. Does nothing on a single server.
 */
export function startFailover(bus: Bus, options: FailoverOptions): void {
  const { log, outage, pings = false, restMs } = options;
  const { nc } = bus;
  const policy = new FailoverPolicy(Math.random);
  let received = 0;
  let silentTicks = 0;
  const isSilent = (): boolean => {
    const { inMsgs } = nc.stats();
    silentTicks = inMsgs === received ? silentTicks + 1 : 0;
    received = inMsgs;
    if (silentTicks === 1) {
      const onPong = () => {
        silentTicks = 0;
      };
      nc.flush().then(onPong, () => undefined);
    }
    return silentTicks > SILENT_TICKS;
  };
  const tick = () => {
    if (!bus.connected || !isClustered(nc)) return;
    const reason =
      pings && isSilent()
        ? "it does not answer pings"
        : policy.decide(performance.now(), isCutOff(nc.info), outage?.());
    if (reason === undefined) return;
    log.warn({}, `leaving NATS server ${nc.info?.server_name}: ${reason}`);
    bus.reconnect();
  };
  let stop: (() => void) | undefined;
  let rest: NodeJS.Timeout | undefined;
  const tickAndRest = () => {
    tick();
    const delayMs = bus.connected && !isCutOff(nc.info) ? (restMs?.() ?? 0) : 0;
    if (delayMs <= TICK_MS) return startIfClustered();
    stop?.();
    stop = undefined;
    rest = setTimeout(tickAndRest, Math.min(delayMs, MAX_REST_MS)).unref();
  };
  // A server joins a cluster only by a restart, so a client of a single server needs no timer.
  const startIfClustered = () => {
    clearTimeout(rest);
    if (nc.info === undefined || isClustered(nc)) stop ??= repeatOnTick(TICK_MS, tickAndRest);
  };
  // A server announces that it is cut off with an update.
  const wakeOnUpdates = async () => {
    for await (const { type } of nc.status()) if (type === "update") startIfClustered();
  };
  if (restMs !== undefined) void wakeOnUpdates();
  bus.onReconnect(() => {
    policy.onConnected(performance.now());
    silentTicks = 0;
    startIfClustered();
  });
  startIfClustered();
  void nc.closed().then(() => {
    stop?.();
    clearTimeout(rest);
  });
}
