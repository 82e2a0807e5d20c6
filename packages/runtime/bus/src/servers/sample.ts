// What NATS reports about its servers. See `jsStreamInfoRequest`, `clusterInfo` and `JszAccount` in
// https://github.com/nats-io/nats-server/tree/v2.15.1/server
import type { PeerInfo, StreamInfo, StreamState } from "@nats-io/jetstream";
import { REPLICA_LOOKUP } from "@ringwall/keys";
import { streamSettings } from "@ringwall/streams";
import type { Bus } from "../connection/connect.ts";
import { isDenied } from "../errors.ts";
import { type ClockOffset, clockOffset } from "./clocks.ts";
import { collect } from "./collect.ts";
import { peerId } from "./peer-id.ts";

const WAIT_MS = 2000;
/** JetStream's error codes. The first means that the meta group, which places streams, has no leader. */
const CLUSTER_UNAVAILABLE = 10008;
const STREAM_NOT_FOUND = 10059;

/** A stream's replica, as the server that answered sees it. */
export interface Replica {
  readonly server: string;
  /** True if its server has announced its shutdown, or has been gone for minutes. */
  readonly isOffline: boolean;
  /** Time since the leader heard from it; infinite if it never has. */
  readonly silentMs: number;
  /** The number of committed entries that it lacks. */
  readonly lag: number;
}

/** One answer to STREAM.INFO. */
export interface StreamSample {
  /** Undefined if a follower answered, whose `replicas` then say only which servers are offline. */
  readonly leader: string | undefined;
  /** Every replica except the leader's. */
  readonly replicas: readonly Replica[];
  readonly firstSequence: number;
  readonly lastSequence: number;
  /** True if records expire, which each replica does at its own time. */
  readonly expires: boolean;
  readonly clock: ClockOffset;
}

/** What one server says about itself. */
export interface ServerSample {
  /** Changes each time that the server starts. */
  readonly id?: string;
  readonly clock: ClockOffset;
  /** Its own replicas. Undefined if it has disabled JetStream. */
  readonly streams:
    | ReadonlyMap<string, { readonly lastSequence: number; readonly messages: number }>
    | undefined;
}

/** The cluster at one moment. */
export interface Sample {
  /** The server through which it was taken. */
  readonly through: string;
  /** The streams that exist or may exist. Undefined for one that got no answer. */
  readonly streams: ReadonlyMap<string, StreamSample | undefined>;
  readonly meta: "led" | "leaderless" | "unanswered";
  /** The servers that answered. Undefined if the account may not ask them. */
  readonly servers: ReadonlyMap<string, ServerSample> | undefined;
}

interface ApiResponse extends Partial<StreamInfo> {
  readonly error?: { readonly err_code?: number };
}

interface ReplicasResponse {
  readonly server: { readonly name: string; readonly id: string; readonly time: string };
  /** Null with an error, which a server returns once it has disabled JetStream. */
  readonly data?: {
    readonly stream_detail?: readonly { name: string; state: StreamState }[];
  } | null;
}

/** Asks the streams' leaders, and then every server. Throws if the role may not read streams. */
export async function takeSample(bus: Bus): Promise<Sample> {
  const names = [...streamSettings(bus.names, 1).values()].map(({ name }) => name);
  const [account, ...answers] = await Promise.all(
    ["INFO", ...names.map((name) => `STREAM.INFO.${name}`)].map((verb) => ask(bus, verb)),
  );
  const streams = new Map<string, StreamSample | undefined>();
  const through = bus.nc.info?.server_name ?? "";
  const namesById = knownNames(bus, answers);
  for (const [index, name] of names.entries()) {
    const answer = answers[index];
    if (answer?.error?.err_code !== STREAM_NOT_FOUND)
      streams.set(name, answer && toStreamSample(answer, through, namesById));
  }
  const isLeaderless = account?.error?.err_code === CLUSTER_UNAVAILABLE;
  const meta = account === undefined ? "unanswered" : isLeaderless ? "leaderless" : "led";
  return { through, streams, meta, servers: await askServers(bus, membersOf(streams)) };
}

/** Returns the servers that hold a replica, sorted. */
export function membersOf(streams: Sample["streams"]): string[] {
  const names = [...streams.values()].flatMap((stream) => [
    stream?.leader ?? [],
    stream?.replicas.map(({ server }) => server) ?? [],
  ]);
  return [...new Set(names.flat())].sort();
}

/** Returns a text that changes whenever one of the servers restarts. */
export function runsOf(servers: Sample["servers"]): string {
  return [...(servers?.values() ?? [])]
    .map(({ id }) => id)
    .sort()
    .join();
}

/** True if the server has said that JetStream is disabled there. */
export function hasDisabledStore({ servers }: Sample, server: string): boolean {
  const own = servers?.get(server);
  return own !== undefined && own.streams === undefined;
}

type TimedResponse = ApiResponse & { readonly askedMs: number; readonly answeredMs: number };

async function ask({ nc }: Bus, verb: string): Promise<TimedResponse | undefined> {
  const askedMs = Date.now();
  try {
    const answer = await nc.request(`$JS.API.${verb}`, undefined, { timeout: WAIT_MS });
    return { ...answer.json<ApiResponse>(), askedMs, answeredMs: Date.now() };
  } catch (error) {
    if (isDenied(error)) throw error;
    return undefined;
  }
}

function toStreamSample(
  response: TimedResponse,
  through: string,
  namesById: ReadonlyMap<string, string>,
): StreamSample | undefined {
  const { config, state, cluster = { leader: through }, ts = "" } = response;
  if (config === undefined || state === undefined) return undefined;
  const { leader, replicas = [] } = cluster;
  // `replicas` leaves out the server that answers only if that server knows a leader.
  const isFromLeader = Boolean(leader) && replicas.every(({ name }) => name !== leader);
  return {
    leader: isFromLeader ? leader : undefined,
    replicas: replicas.map((peer) => toReplica(peer, namesById)),
    firstSequence: state.first_seq,
    lastSequence: state.last_seq,
    expires: config.max_age > 0 || config.allow_msg_ttl === true,
    clock: clockOffset(Date.parse(ts), response),
  };
}

/** Returns the names that other answers use, and those that the client's URLs suggest, by peer id. */
function knownNames(
  { nc }: Bus,
  answers: readonly (ApiResponse | undefined)[],
): Map<string, string> {
  const names = [
    ...answers.flatMap((answer) => answer?.cluster?.replicas?.map(({ name }) => name) ?? []),
    ...nc.getServers().flatMap(({ hostname }) => [hostname, hostname.replace(/\..*/, "")]),
  ];
  return new Map([...new Set(names)].map((name) => [peerId(name), name]));
}

function toReplica(
  { name, offline, active, current, lag = 0 }: PeerInfo,
  namesById: ReadonlyMap<string, string>,
): Replica {
  const id = /\(peerID: (\w+)\)$/.exec(name)?.[1];
  return {
    server: id === undefined ? name : (namesById.get(id) ?? `peer ${id}`),
    isOffline: offline === true,
    silentMs: active === 0 && !current ? Number.POSITIVE_INFINITY : active / 1e6,
    lag,
  };
}

/** Asks every server about itself. Without `withStreams` that is cheap, and lists no replicas. */
export async function askServers(
  bus: Bus,
  members: readonly string[],
  withStreams = true,
): Promise<Sample["servers"]> {
  const answers = await collect(bus, REPLICA_LOOKUP, {
    payload: JSON.stringify({ streams: withStreams }),
    waitMs: WAIT_MS,
    decode: (message) => message.json<ReplicasResponse>(),
    isComplete: (values) =>
      members.length > 0 &&
      members.every((name) => values.some(({ server }) => server.name === name)),
  }).catch((error: unknown) => (isDenied(error) ? undefined : []));
  return (
    answers &&
    new Map(
      answers.map((answer) => {
        const { server, data } = answer.value;
        const streams =
          data &&
          new Map(
            data.stream_detail?.map(({ name, state }) => [
              name,
              { lastSequence: state.last_seq, messages: state.messages },
            ]),
          );
        return [
          server.name,
          {
            id: server.id,
            clock: clockOffset(Date.parse(server.time), answer),
            streams: streams ?? undefined,
          },
        ];
      }),
    )
  );
}
