// The one place that decides whether the servers are healthy. It does no I/O.
import { create } from "@bufbuild/protobuf";
import {
  type ServerProblem,
  ServerProblemSchema,
  type ServerReport,
  ServerReportSchema,
} from "@ringwall/wire";
import type { ReplicaComparison } from "../store/damaged-replicas.ts";
import { type ClockOffset, MAX_CLOCK_SKEW_MS, referenceClock, skewMs } from "./clocks.ts";
import {
  hasDisabledStore,
  membersOf,
  type Replica,
  type Sample,
  type StreamSample,
} from "./sample.ts";

/** Followers answer a heartbeat every second, and start an election after 4 s without one. */
const SILENT_MS = 4000;
/** Without a leader, servers hear from each other only in elections, at most 9 s apart. */
const LEADERLESS_SILENT_MS = 20_000;
const MAX_STREAMS_NAMED = 2;

const REPAIRS = {
  down: "start its nats-server, or check its network; if it is lost, run `ringwall server replace`",
  "no-store": "free disk space on it; restart its nats-server if that does not happen by itself",
  behind: "wait for it to catch up; if it does not, see its nats-server's log",
  different:
    "stop NATS there, move its jetstream folder aside, and start it; do not restore or accept the state",
  clock: "synchronise its clock with NTP",
} as const;

/** The values of `ServerProblem.kind`. */
export type ProblemKind = keyof typeof REPAIRS;

/** All values of `ServerProblem.kind`. */
export const PROBLEM_KINDS: readonly string[] = Object.keys(REPAIRS);

/** The clock of one service instance. */
export interface InstanceClock {
  readonly instance: string;
  readonly host: string;
  readonly clock: ClockOffset;
}

/** Everything that the verdict is based on. */
export interface Evidence {
  /** A replica is current if it has what the cluster had in this sample. */
  readonly first: Sample;
  /** A purge reaches the replicas one by one, so a difference must also be in this sample. */
  readonly previous: Sample;
  readonly last: Sample;
  readonly instances?: readonly InstanceClock[] | undefined;
  /** Undefined if the commits were not read. */
  readonly commits?: ReplicaComparison | undefined;
}

/** Names each faulty server, and says how many more failures the cluster would survive. */
export function evaluateServers(evidence: Evidence): ServerReport {
  const { last } = evidence;
  const servers = membersOf(last.streams);
  const faults = servers.flatMap((server) => findFault(server, evidence) ?? []);
  return create(ServerReportSchema, {
    servers,
    problems: [...faults, ...findWrongClocks(evidence)],
    ...evaluateQuorum(last, servers, new Set(faults.map(({ server }) => server))),
    unchecked: listUnchecked(
      evidence,
      servers.filter((name) => faults.every(({ server }) => server !== name)),
    ),
  });
}

/** Returns the clock that most servers agree on. */
export function clusterClock(sample: Sample): ClockOffset | undefined {
  return referenceClock([...serverClocks(sample).values()]);
}

function problem(server: string, kind: ProblemKind, detail: string): ServerProblem {
  return create(ServerProblemSchema, { server, kind, detail, repair: REPAIRS[kind] });
}

function findFault(server: string, evidence: Evidence): ServerProblem | undefined {
  const { last, commits } = evidence;
  const own = last.servers?.get(server);
  if (hasDisabledStore(last, server)) {
    return problem(
      server,
      "no-store",
      `${server} has disabled its store, as NATS does when its disk is full`,
    );
  }
  if (own === undefined && isUnreachable(server, last)) {
    const or = last.servers === undefined ? ", unreachable or out of disk" : " or unreachable";
    return problem(server, "down", `${server} is down${or}`);
  }
  const streams = [...last.streams.keys()];
  const behind = streams.filter((stream) => isBehind(server, stream, evidence));
  if (behind.length > 0)
    return problem(server, "behind", `${server} is behind in ${listStreams(behind)}`);
  const damage = commits?.damaged.find((each) => each.server === server);
  if (damage !== undefined) {
    return problem(
      server,
      "different",
      `commit ${damage.sequence} is damaged on ${server}, but another server has it`,
    );
  }
  const different = streams.filter((stream) =>
    [evidence.previous, last].every((sample) => differs(server, stream, sample)),
  );
  if (different.length === 0) return undefined;
  return problem(
    server,
    "different",
    `${server} differs from the other servers in ${listStreams(different)}`,
  );
}

function isSilent({ silentMs, isOffline }: Replica): boolean {
  return isOffline || silentMs > SILENT_MS;
}

/** True if another server reports that it has lost this one, and no leader is in contact with it. */
function isUnreachable(server: string, { streams, servers, meta }: Sample): boolean {
  const sightings = [...streams.values()].flatMap((stream) => {
    if (stream?.leader === server) return true;
    const replica = stream?.replicas.find((each) => each.server === server);
    if (replica === undefined) return [];
    if (stream?.leader !== undefined) return !isSilent(replica);
    // NATS marks a killed server as offline only after minutes.
    const isMissed = servers !== undefined || replica.silentMs > LEADERLESS_SILENT_MS;
    return replica.isOffline || (meta === "leaderless" && isMissed) ? false : [];
  });
  return sightings.length > 0 && !sightings.includes(true);
}

/** Under writes some replica always lags, so one is behind only if it lacks what `first` had. */
function isBehind(server: string, name: string, { first, last }: Evidence): boolean {
  const stream = last.streams.get(name);
  if (stream?.leader === undefined) return false;
  const replica = stream.replicas.find((each) => each.server === server);
  if (replica === undefined && stream.leader !== server) return false;
  const startSequence = first.streams.get(name)?.lastSequence ?? stream.lastSequence;
  if (
    replica &&
    (isSilent(replica) || replica.lag > Math.max(0, stream.lastSequence - startSequence))
  )
    return true;
  // Raft knows only its own log, so it misses a store that has lost its end.
  const own = last.servers?.get(server)?.streams;
  if (own === undefined) return false;
  const reached = [...(first.servers?.values() ?? [])].map(
    (each) => each.streams?.get(name)?.lastSequence ?? 0,
  );
  return (own.get(name)?.lastSequence ?? -1) < Math.max(0, ...reached);
}

/** True if the server is outvoted on the number of records up to one sequence. A tie goes to more records. */
function differs(server: string, name: string, { streams, servers }: Sample): boolean {
  const own = servers?.get(server)?.streams?.get(name);
  if (own === undefined || streams.get(name)?.expires !== false) return false;
  const counts = [...(servers?.values() ?? [])].flatMap((each) => {
    const state = each.streams?.get(name);
    return state?.lastSequence === own.lastSequence ? state.messages : [];
  });
  const votes = (count: number) => counts.filter((each) => each === count).length;
  return counts.toSorted((a, b) => votes(b) - votes(a) || b - a)[0] !== own.messages;
}

function listStreams(names: readonly string[]): string {
  return names.length > MAX_STREAMS_NAMED ? `${names.length} streams` : names.join(" and ");
}

function serverClocks({ streams, servers }: Sample): Map<string, ClockOffset> {
  const clocks = new Map<string, ClockOffset>();
  for (const stream of streams.values())
    if (stream?.leader !== undefined) clocks.set(stream.leader, stream.clock);
  for (const [name, { clock }] of servers ?? []) clocks.set(name, clock);
  return clocks;
}

function findWrongClocks({ last, instances = [] }: Evidence): ServerProblem[] {
  const reference = clusterClock(last);
  if (reference === undefined) return [];
  const isWrong = (clock: ClockOffset) => Math.abs(skewMs(clock, reference)) > MAX_CLOCK_SKEW_MS;
  const describe = (server: string, whose: string, clock: ClockOffset) => {
    const ms = skewMs(clock, reference);
    const amount = `${Math.round(Math.abs(ms) / 1000)} s ${ms > 0 ? "ahead" : "behind"}`;
    return problem(server, "clock", `the clock of ${whose} is ${amount}`);
  };
  const hosts = Map.groupBy(
    instances.filter(({ clock }) => isWrong(clock)),
    ({ host }) => host,
  );
  return [
    ...[...serverClocks(last)].flatMap(([name, clock]) =>
      isWrong(clock) ? describe(name, name, clock) : [],
    ),
    ...[...hosts].map(([host, group]) => {
      const ids = [...new Set(group.map(({ instance }) => instance))].sort().join(", ");
      return describe(host, `${host} (instance ${ids})`, group[0]?.clock ?? reference);
    }),
  ];
}

/** Returns how many more of a stream's replicas may fail; negative if too many have. */
function spareReplicas(
  { leader, replicas }: StreamSample,
  isLost: (replica: Replica) => boolean,
): number {
  const size = replicas.length + (leader === undefined ? 0 : 1);
  return Math.ceil(size / 2) - 1 - replicas.filter(isLost).length;
}

function evaluateQuorum(
  { streams, meta, through }: Sample,
  servers: readonly string[],
  faulty: ReadonlySet<string>,
): Pick<ServerReport, "quorum" | "summary"> {
  const answered = [...streams.values()].filter((stream) => stream !== undefined);
  const lacksMajority = (stream: StreamSample) =>
    spareReplicas(stream, stream.leader === undefined ? ({ isOffline }) => isOffline : isSilent) <
    0;
  if (meta === "leaderless" || answered.some(lacksMajority)) {
    const summary = `the quorum is gone: ${through} reaches no majority of working servers, and accepts no changes`;
    return { quorum: "lost", summary };
  }
  const unled = [...streams].flatMap(([name, stream]) =>
    stream?.leader === undefined ? name : [],
  );
  if (unled.length > 0 || meta === "unanswered" || streams.size === 0) {
    const what = unled.length > 0 ? listStreams(unled) : "the cluster";
    return {
      quorum: "unknown",
      summary: `no leader of ${what} answered through ${through}, so the quorum is unknown`,
    };
  }
  const spare = Math.min(
    ...answered.map(
      (stream) =>
        spareReplicas(stream, ({ server }) => faulty.has(server)) -
        Number(faulty.has(stream.leader ?? "")),
    ),
  );
  const healthy = `${servers.length - faulty.size} of ${servers.length} servers are current`;
  if (spare > 0) return { quorum: "ok", summary: healthy };
  return { quorum: "at-risk", summary: `${healthy}; one more failure would stop changes` };
}

function listUnchecked(
  { last: { servers }, commits }: Evidence,
  healthy: readonly string[],
): string[] {
  const unread = healthy.filter((name) => commits?.unread.includes(name));
  const silent = healthy.filter((name) => servers?.has(name) === false);
  return [
    ...(servers
      ? []
      : [
          "the servers' disks, clocks and contents, until the keys are upgraded with `ringwall keys init` and `keys apply`",
        ]),
    ...silent.map(
      (name) => `the disk, clock and contents of ${name}, which did not answer in time`,
    ),
    ...unread.map((name) => `the commits on ${name}, which could not be read in time`),
  ];
}
