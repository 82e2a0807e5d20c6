import { setTimeout as sleep } from "node:timers/promises";
import {
  hasQuorum,
  readMessage,
  type ServerReport,
  type ServiceStatusResponse,
  ServiceStatusResponseSchema,
} from "@ringwall/wire";
import type { Bus } from "../connection/connect.ts";
import { compareConfigReplicas } from "../store/damaged-replicas.ts";
import { clockOffset, LOCAL_CLOCK, skewMs } from "./clocks.ts";
import { type Answer, collect } from "./collect.ts";
import { hasDisabledStore, runsOf, type Sample, takeSample } from "./sample.ts";
import { clusterClock, type Evidence, evaluateServers, type InstanceClock } from "./verdict.ts";

/** How long a fault must last to be reported. Covers a busy replica, and a planned change of leader. */
const SETTLE_MS = 5000;
const RESAMPLE_MS = 500;
/** A follower that has missed a heartbeat may have just failed. */
const DOUBTFUL_SILENCE_MS = 1500;
const INSTANCES_WAIT_MS = 500;

/** The result of `inspectServers`. */
export interface Inspection {
  readonly report: ServerReport;
  /** How far this machine's clock is at least from most servers'. Undefined if none answered. */
  readonly localSkewMs: number | undefined;
  /** Undefined if the commits were not read. */
  readonly commits: Evidence["commits"];
  /** Identifies the servers' processes. */
  readonly runs: string;
}

/** Options of `inspectServers`. */
export interface InspectOptions {
  /** Saves reading every commit from every server, unless one has restarted since. */
  readonly earlier?: Pick<Inspection, "commits" | "runs"> | undefined;
  readonly signal?: AbortSignal;
}

/**
 * Checks every NATS server, and the clock of every service. Takes a few seconds longer if something is
 * wrong. Throws if the role may not read streams (see `isDenied`), or if `signal` aborts.
 */
export async function inspectServers(bus: Bus, options: InspectOptions = {}): Promise<Inspection> {
  const [samples, instances] = await Promise.all([
    sampleUntilSettled(bus, options.signal),
    readInstanceClocks(bus),
  ]);
  const runs = runsOf(samples.last.servers);
  const known = options.earlier?.runs === runs ? options.earlier.commits : undefined;
  const commits = known ?? (await readCommits(bus, samples));
  const reference = clusterClock(samples.last);
  return {
    report: evaluateServers({ ...samples, instances, commits }),
    localSkewMs: reference && Math.abs(skewMs(LOCAL_CLOCK, reference)),
    commits,
    runs,
  };
}

/** Gathers the services' statuses for `waitMs`, or until `isComplete`. Throws if that is denied. */
async function collectStatuses(bus: Bus, waitMs: number): Promise<Answer<ServiceStatusResponse>[]> {
  const answers = await collect(bus, bus.names.api("service.status"), {
    waitMs,
    decode: ({ data }) => readMessage(ServiceStatusResponseSchema, data),
  });
  return answers ?? [];
}

async function sampleUntilSettled(bus: Bus, signal: AbortSignal | undefined): Promise<Evidence> {
  const first = await takeSample(bus);
  const deadlineMs = performance.now() + SETTLE_MS;
  let evidence: Evidence = { first, previous: first, last: first };
  while (isDoubtful(evidence) && (performance.now() < deadlineMs || evidence.last === first)) {
    await sleep(RESAMPLE_MS, undefined, { signal });
    evidence = { first, previous: evidence.last, last: await takeSample(bus) };
  }
  return evidence;
}

function isDoubtful(evidence: Evidence): boolean {
  const { streams, meta } = evidence.last;
  if (streams.size === 0 && meta === "led") return false;
  const report = evaluateServers(evidence);
  const { previous, last } = evidence;
  // A disabled store stays disabled. One sample could be from a server that is shutting down.
  const isCertain = (server: string) =>
    previous !== last && [previous, last].every((sample) => hasDisabledStore(sample, server));
  const suspects = [...report.problems.map(({ server }) => server), ...quietServers(last)];
  return !hasQuorum(report) || !suspects.every(isCertain);
}

function quietServers({ streams, servers }: Sample): string[] {
  return [...streams.values()]
    .flatMap((stream) => stream?.replicas ?? [])
    .filter(
      ({ server, silentMs }) => silentMs > DOUBTFUL_SILENCE_MS || servers?.has(server) === false,
    )
    .map(({ server }) => server);
}

/**
 * Reads the commits from every replica, but only if all seem healthy: NATS may put a consumer on a
 * frozen server, and each such attempt would take a timeout.
 */
async function readCommits(bus: Bus, evidence: Evidence): Promise<Evidence["commits"]> {
  const report = evaluateServers(evidence);
  if (report.servers.length < 2) return undefined;
  if (!hasQuorum(report) || report.problems.some(({ kind }) => kind !== "clock")) return undefined;
  return compareConfigReplicas(bus).catch(() => ({ damaged: [], unread: report.servers }));
}

async function readInstanceClocks(bus: Bus): Promise<InstanceClock[]> {
  // Only keys that may not call REPLICA_LOOKUP either are denied, and the report mentions those.
  const answers = await collectStatuses(bus, INSTANCES_WAIT_MS).catch(() => []);
  return answers.map((answer) => {
    const { instance, host, timeUnixMs } = answer.value;
    return { instance, host, clock: clockOffset(Number(timeUnixMs), answer) };
  });
}
