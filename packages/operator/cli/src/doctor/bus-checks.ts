import { count, messageOf } from "@ringwall/basics";
import {
  type Bus,
  diffTopology,
  type Inspection,
  syncWarning,
  type TopologyChange,
} from "@ringwall/bus/client";
import { type Check, fail, ok, warn } from "@ringwall/host-setup/check";
import { STREAMS } from "@ringwall/streams";
import { hasQuorum, type StoreStatus } from "@ringwall/wire";
import { roomChecks } from "./room-checks.ts";
import { checkLocalClock } from "./server-checks.ts";
import { checkServerVersion } from "./server-version.ts";

const MIN_PAYLOAD_BYTES = 1024 * 1024;
const SLOW_MS = 50;

/** The ways to see NATS's monitoring endpoint: directly, or through the services. */
export interface Monitoring {
  readonly url: string | undefined;
  readonly reports: readonly StoreStatus[];
}

/** Checks NATS: version, limits, latency, durability, clock skew, storage and streams. */
export async function busChecks(
  bus: Bus,
  monitoring: Monitoring,
  isTunnelled: boolean,
  inspection: Inspection | undefined,
): Promise<readonly Check[]> {
  return [
    checkServerVersion(bus.nc.info?.version ?? "unknown", bus.nc.getServer()),
    checkMaxPayload(bus),
    await checkLatency(bus, isTunnelled),
    await checkDurability(monitoring),
    ...(await storeChecks(bus, monitoring, inspection)),
  ];
}

/** Runs the JetStream checks. Only the admin role has an `inspection`; others get a single warning. */
async function storeChecks(
  bus: Bus,
  monitoring: Monitoring,
  inspection: Inspection | undefined,
): Promise<readonly Check[]> {
  if (inspection === undefined) {
    const found = "not checked: your role may not read the clock, storage and streams";
    return [warn("store", found, "ask an admin to run ringwall doctor")];
  }
  const { report, localSkewMs } = inspection;
  if (report.servers.length > 1 && !hasQuorum(report)) {
    return [checkLocalClock(localSkewMs), warn("store", "not checked without a quorum", "")];
  }
  return [
    checkLocalClock(localSkewMs),
    ...(await roomChecks(bus, monitoring.url, monitoring.reports)),
    ...(await checkStreams(bus)),
  ];
}

function checkMaxPayload(bus: Bus): Check {
  const bytes = bus.nc.info?.max_payload ?? 0;
  return bytes >= MIN_PAYLOAD_BYTES
    ? ok("max_payload", `${bytes} bytes`)
    : fail("max_payload", `${bytes} bytes`, `set it to ${MIN_PAYLOAD_BYTES} or more`);
}

async function checkLatency(bus: Bus, isTunnelled: boolean): Promise<Check> {
  const rttMs = Math.min(await bus.nc.rtt(), await bus.nc.rtt());
  const found = `${rttMs.toFixed(1)} ms round trip`;
  // The way through a Kubernetes API server says nothing about the services' distance.
  return rttMs > SLOW_MS && !isTunnelled
    ? warn(
        "distance to NATS",
        found,
        "run the services closer to NATS: each change crosses it five times",
      )
    : ok("distance to NATS", found);
}

async function checkDurability({ url, reports }: Monitoring): Promise<Check> {
  const subject = "durability";
  if (!url && reports.length === 0) {
    const todo = "set RINGWALL_NATS_MONITOR_URL to check that nats-server syncs every write";
    return warn(subject, "not checked", todo);
  }
  const warning = url
    ? await syncWarning(url)
    : reports.map((each) => each.syncWarning).find(Boolean);
  return warning === undefined
    ? ok(subject, "NATS syncs every write to disk")
    : warn(subject, warning, "set sync_interval: always in the server's jetstream block");
}

async function checkStreams(bus: Bus): Promise<readonly Check[]> {
  const subject = "streams";
  try {
    const changes = await diffTopology(bus);
    const todo = "run `ringwall topology apply`";
    const missing = changes.flatMap((change) => (change.kind === "create" ? [change.stream] : []));
    if (missing.length > 0) return [fail(subject, `missing: ${missing.join(", ")}`, todo)];
    const different = changes.flatMap(describeDifference);
    if (different.length > 0) return [warn(subject, different.join(", "), todo)];
    const { config } = await bus.jsm.streams.info(bus.names.stream("CONFIG"));
    const copies = count(config.num_replicas, "replica");
    return [ok(subject, `${STREAMS.length} streams and buckets, ${copies}`)];
  } catch (error) {
    const found = `could not be checked: ${messageOf(error)}`;
    return [fail(subject, found, "`ringwall status` shows whether NATS is reachable")];
  }
}

function describeDifference(change: TopologyChange): string[] {
  if (change.kind === "refill") return [`${change.stream} is not refilled`];
  // The check of the quorum reports too few replicas.
  if (change.kind !== "update" || change.setting === "num_replicas" || change.recreates) return [];
  return [`${change.stream} ${change.setting}`];
}
