import { messageOf } from "@ringwall/basics";
import { type Bus, diffTopology, isDenied, syncWarning } from "@ringwall/bus/client";
import { STREAMS } from "@ringwall/streams";
import type { StoreStatus } from "@ringwall/wire";
import { type Check, fail, ok, warn } from "./check.ts";
import { replicaChecks } from "./replica-checks.ts";
import { roomChecks } from "./room-checks.ts";
import { checkServerVersion } from "./server-version.ts";

const MIN_PAYLOAD_BYTES = 1024 * 1024;
const SLOW_MS = 50;
const SKEW_WARN_MS = 500;
const SKEW_FAIL_MS = 5000;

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
): Promise<readonly Check[]> {
  return [
    checkServerVersion(bus.nc.info?.version ?? "unknown", bus.nc.getServer()),
    checkMaxPayload(bus),
    await checkLatency(bus, isTunnelled),
    await checkDurability(monitoring),
    ...(await storeChecks(bus, monitoring)),
  ];
}

/** Runs the JetStream checks, which need the admin role. Other roles get a single warning. */
async function storeChecks(bus: Bus, monitoring: Monitoring): Promise<readonly Check[]> {
  try {
    await bus.jsm.getAccountInfo();
  } catch (error) {
    if (isDenied(error)) {
      const found = "not checked: your role may not read the clock, storage and streams";
      return [warn("store", found, "ask an admin to run ringwall doctor")];
    }
  }
  return [
    await checkClockSkew(bus),
    ...(await roomChecks(bus, monitoring.url, monitoring.reports)),
    ...(await checkStreams(bus)),
    ...(await replicaChecks(bus)),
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

/** Estimates clock skew from the timestamp in a JetStream response, taken at mid round trip. */
async function checkClockSkew(bus: Bus): Promise<Check> {
  const subject = "clock";
  try {
    const askedMs = Date.now();
    const answer = await bus.nc.request(
      `$JS.API.STREAM.INFO.${bus.names.stream("CONFIG")}`,
      undefined,
      { timeout: 3000 },
    );
    const answeredMs = Date.now();
    const serverMs = Date.parse(readTimestamp(answer.json()) ?? "");
    if (Number.isNaN(serverMs)) return ok(subject, "the NATS server does not report its time");
    const skewMs = Math.abs(serverMs - (askedMs + answeredMs) / 2);
    const found = `${Math.round(skewMs)} ms from the NATS server's clock`;
    if (skewMs < SKEW_WARN_MS) return ok(subject, found);
    const todo = "synchronise both clocks with NTP: reported rollout times are off by this amount";
    return skewMs < SKEW_FAIL_MS ? warn(subject, found, todo) : fail(subject, found, todo);
  } catch (error) {
    return warn(
      subject,
      messageOf(error),
      "this host's clock could not be compared with the NATS server's",
    );
  }
}

function readTimestamp(answer: unknown): string | undefined {
  const known = typeof answer === "object" && answer !== null && "ts" in answer;
  return known && typeof answer.ts === "string" ? answer.ts : undefined;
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
    const replicas = await replicasOf(bus);
    const changes = await diffTopology(bus, { replicas });
    const missing = changes.flatMap((change) => (change.kind === "create" ? [change.stream] : []));
    const different = changes.flatMap((change) =>
      change.kind === "update" ? [`${change.stream} ${change.setting}`] : [],
    );
    if (missing.length > 0) {
      return [fail(subject, `missing: ${missing.join(", ")}`, "ringwall topology apply")];
    }
    const copies = replicas === 1 ? "1 replica" : `${replicas} replicas`;
    return [
      different.length === 0
        ? ok(subject, `${STREAMS.length} streams and buckets, ${copies}`)
        : warn(subject, different.join(", "), `ringwall topology diff --replicas ${replicas}`),
    ];
  } catch (error) {
    return [fail(subject, messageOf(error), "`ringwall status` shows whether NATS is reachable")];
  }
}

/** Returns the CONFIG stream's replica count, which is assumed to be the intended one. */
async function replicasOf(bus: Bus): Promise<number> {
  try {
    const info = await bus.jsm.streams.info(bus.names.stream("CONFIG"));
    return info.config.num_replicas;
  } catch {
    return 1;
  }
}
