import { systemCode } from "@ringwall/basics";
import { BusError } from "../errors.ts";
import { type Bus, type BusOptions, connectBus as connect } from "./connect.ts";
import { EXPIRY_KINDS, type Expiry, localExpiries, readExpiries } from "./expiry.ts";

const POLL_INTERVAL_MS = 5000;

/** The options of a connection, and a listener for expiry. */
export interface ExpiryOptions extends Omit<BusOptions, "onFailedAttempt"> {
  /**
   * Called with a description of the expired item while disconnected, and with undefined
   * afterwards.
   */
  readonly onExpired?: (cause: string | undefined) => void;
}

/**
 * Connects as `connect.ts` does, and names an expired certificate or expired credentials in the
 * error and in the log. The server does not say why it refuses credentials, so the dates of the
 * client's own files are checked whenever there is no connection. The server's certificate is read
 * only after TLS has reported an expiry, because that takes a handshake from a server that may be
 * overloaded.
 */
export async function connectBus(options: ExpiryOptions): Promise<Bus> {
  const ended = new AbortController();
  let bus: Bus | undefined;
  let reported: string | undefined;
  const report = (expired: Expiry | undefined) => {
    const cause = expired && describe(expired);
    if (cause === reported || ended.signal.aborted) return;
    reported = cause;
    options.onExpired?.(cause);
    if (expired === undefined) return;
    options.log?.warn(
      {},
      `cannot connect to NATS: ${cause}; ${EXPIRY_KINDS[expired.kind].renewal}`,
    );
  };
  let hasTlsExpiry = false;
  const onFailedAttempt = (error: unknown) => {
    hasTlsExpiry ||= isTlsExpiry(error);
  };
  const onConnected = () => {
    hasTlsExpiry = false;
    report(undefined);
  };
  let timer: NodeJS.Timeout | undefined;
  const startPolling = () => {
    timer ??= setInterval(() => void poll(), POLL_INTERVAL_MS).unref();
  };
  const poll = async () => {
    if (bus?.connected) {
      clearInterval(timer);
      timer = undefined;
      return;
    }
    const expired = await findExpired(options, hasTlsExpiry, ended.signal);
    if (!bus?.connected) report(expired);
  };
  startPolling();
  const end = () => {
    clearInterval(timer);
    ended.abort();
  };
  try {
    bus = await connect({ ...options, onFailedAttempt });
  } catch (error) {
    throw await explain(error, options, ended.signal).finally(end);
  }
  onConnected();
  bus.onReconnect(onConnected);
  const follow = async ({ nc }: Bus) => {
    for await (const { type } of nc.status()) if (type === "disconnect") startPolling();
  };
  void follow(bus);
  void bus.nc.closed().then(end);
  return bus;
}

/** Adds what has expired to a failure to connect. Returns any other error unchanged. */
async function explain(error: unknown, options: BusOptions, signal: AbortSignal): Promise<unknown> {
  if (!(error instanceof BusError) || !["denied", "unreachable"].includes(error.code)) return error;
  const { cause } = error;
  const expired = await findExpired(options, isTlsExpiry(cause), signal);
  if (expired === undefined) return error;
  const { renewal } = EXPIRY_KINDS[expired.kind];
  return new BusError(error.code, `${error.message}; ${describe(expired)}`, {
    cause,
    hint: renewal,
  });
}

function isTlsExpiry(error: unknown): boolean {
  return systemCode(error) === "CERT_HAS_EXPIRED";
}

async function findExpired(
  options: BusOptions,
  asksServers: boolean,
  signal: AbortSignal,
): Promise<Expiry | undefined> {
  const expiries = asksServers ? await readExpiries(options, signal) : localExpiries(options);
  return expiries.find(({ atMs }) => atMs <= Date.now());
}

function describe({ kind, atMs, server }: Expiry): string {
  const owner = server === undefined ? "" : ` of ${server}`;
  return `the ${EXPIRY_KINDS[kind].name}${owner} expired at ${new Date(atMs).toISOString()}`;
}
