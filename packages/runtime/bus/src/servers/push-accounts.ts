// See `DirAccResolver.Start` and `Jsz` in https://github.com/nats-io/nats-server/tree/v2.15.1/server
import { accountsOf, accountToken, type ConnectionFlags, type Root } from "@ringwall/keys";
import type { Bus } from "../connection/connect.ts";
import { connectAsSystem } from "../connection/system-login.ts";
import { BusError } from "../errors.ts";
import { type Answer, collect } from "./collect.ts";
import { peerId } from "./peer-id.ts";

const UPDATE = "$SYS.REQ.CLAIMS.UPDATE";
const MEMBERS = "$SYS.REQ.SERVER.PING.JSZ";
const REQUEST_TIMEOUT_MS = 5000;
/**
 * Maximum clock skew against the server. Revocation compares the issue times of credentials, so it
 * depends on an accurate clock.
 */
const SKEW_MS = 60_000;
/** A server with an empty store counts only its routes, so it takes a cluster of three for one of two. */
const MIN_CLUSTER_SIZE = 3;

/** Options of `pushAccounts`. */
export interface PushOptions extends ConnectionFlags {
  /** Issue time of the account JWTs. Default: `nowMs`. */
  readonly issuedMs?: number;
  /** The names of the cluster's servers, if known. Used only to name one that does not answer. */
  readonly serverNames?: readonly string[];
}

/** The result of `pushAccounts`. */
export interface AccountPush {
  readonly accounts: number;
  /** The servers that stored every account. */
  readonly confirmed: readonly string[];
  /** Every other server of the cluster. The name is empty if it is unknown. */
  readonly unconfirmed: readonly { readonly name: string; readonly reason: string }[];
}

interface ServerResponse {
  readonly server: { readonly name: string; readonly time: string; readonly cluster?: string };
  readonly error?: { readonly description?: string };
  readonly data?: {
    /** Absent without a cluster, and on a server that has disabled JetStream. */
    readonly meta_cluster?: {
      readonly cluster_size: number;
      readonly replicas?: readonly { readonly name: string }[];
    };
  };
}

/** What the servers behind one connection answered. */
interface Round {
  readonly members: readonly ServerResponse[];
  readonly confirmed: readonly string[];
  /** Why a server refused an account, by name. */
  readonly refusals: ReadonlyMap<string, string>;
}

/**
 * Uploads the account JWTs derived from the root keys to the running servers, and returns which of the
 * cluster's servers stored them. Users who were removed from a role or account are disconnected at
 * once; the other users of a changed role log in again. Throws BusError if no server stored them,
 * including when `nowMs` is more than a minute off the servers' time.
 */
export async function pushAccounts(
  url: string,
  root: Root,
  nowMs: number,
  options: PushOptions = {},
): Promise<AccountPush> {
  const { serverNames = [] } = options;
  const startedMs = Date.now();
  const push = (to: string) => pushThrough(to, root, nowMs, startedMs, options);
  const rounds = [await push(url)];
  const urls = url.split(",");
  if (urls.length > 1 && summarize(rounds, serverNames).unconfirmed.length > 0) {
    // A server that is cut off from the others may still be reachable from here.
    const direct = await Promise.allSettled(urls.map(push));
    rounds.push(...direct.flatMap((each) => (each.status === "fulfilled" ? [each.value] : [])));
  }
  const result = summarize(rounds, serverNames);
  if (result.confirmed.length > 0) return { accounts: accountsOf(root).length, ...result };
  const [refusal] = rounds.flatMap(({ refusals }) => [...refusals.values()]);
  throw refusal === undefined
    ? new BusError("timeout", "no NATS server confirmed the accounts")
    : new BusError("denied", `the server ${refusal}`);
}

async function pushThrough(
  url: string,
  root: Root,
  nowMs: number,
  startedMs: number,
  options: PushOptions,
): Promise<Round> {
  const { system, operator } = root;
  const bus = await connectAsSystem(url, root, nowMs, options);
  try {
    const answers = await ask(bus, MEMBERS, "", (all) => all.length >= clusterSize(all));
    checkClock(answers, nowMs - startedMs);
    const members = answers.map(({ value }) => value);
    const refusals = new Map<string, string>();
    let confirmed = members.map(({ server }) => server.name);
    for (const account of confirmed.length === 0 ? [] : accountsOf(root)) {
      const issuedMs = options.issuedMs ?? nowMs;
      const token = accountToken(operator, account, system.key.publicKey, issuedMs);
      const updates = await ask(bus, UPDATE, token, (all) =>
        confirmed.every((name) => all.some(({ server }) => server.name === name)),
      );
      const stored = new Set<string>();
      for (const { server, error } of updates.map(({ value }) => value)) {
        const reason = error?.description ?? "no reason given";
        if (error === undefined) stored.add(server.name);
        else refusals.set(server.name, `refuses account ${account.name}: ${reason}`);
      }
      confirmed = confirmed.filter((name) => stored.has(name));
    }
    return { members, confirmed, refusals };
  } finally {
    await bus.close();
  }
}

async function ask(
  bus: Bus,
  subject: string,
  payload: string,
  isComplete: (responses: readonly ServerResponse[]) => boolean,
): Promise<Answer<ServerResponse>[]> {
  const answers = await collect(bus, subject, {
    payload,
    waitMs: REQUEST_TIMEOUT_MS,
    decode: (message) => message.json<ServerResponse>(),
    isComplete,
  });
  return answers ?? [];
}

/** One server with a wrong clock must not block a revocation, so the closest one counts. */
function checkClock(answers: readonly Answer<ServerResponse>[], offsetMs: number): void {
  const [aheadMs = 0] = answers
    .map(({ value, answeredMs }) => answeredMs + offsetMs - Date.parse(value.server.time))
    .sort((a, b) => Math.abs(a) - Math.abs(b));
  if (Math.abs(aheadMs) <= SKEW_MS) return;
  const off = `${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs < 0 ? "behind" : "ahead of"}`;
  const how = "correct the wrong clock (NTP) and try again";
  throw new BusError("denied", `this machine's clock is ${off} the server's; ${how}`);
}

/** JetStream's meta group also counts the servers that are down. */
function clusterSize(members: readonly ServerResponse[]): number {
  if (members.every(({ server }) => !server.cluster)) return 1;
  const sizes = members.map(({ data }) => data?.meta_cluster?.cluster_size ?? 0);
  return Math.max(MIN_CLUSTER_SIZE, ...sizes);
}

function summarize(
  rounds: readonly Round[],
  serverNames: readonly string[],
): Omit<AccountPush, "accounts"> {
  const members = rounds.flatMap((round) => round.members);
  const confirmed = [...new Set(rounds.flatMap((round) => round.confirmed))].sort();
  const refusals = new Map(rounds.flatMap((round) => [...round.refusals]));
  const unconfirmed = memberNames(members, serverNames)
    .filter((name) => !confirmed.includes(name))
    .map((name) => ({ name, reason: refusals.get(name) ?? "did not answer" }));
  return { confirmed, unconfirmed };
}

/** Returns one name for each server of the cluster, which is empty if it is unknown. */
function memberNames(members: readonly ServerResponse[], serverNames: readonly string[]): string[] {
  const peers = members.flatMap(({ data }) => data?.meta_cluster?.replicas ?? []);
  const names = new Set(members.map(({ server }) => server.name));
  for (const { name } of peers) {
    // A restarted server knows only the id of a peer that it has not met since.
    const id = /\(peerID: (\w+)\)$/.exec(name)?.[1];
    const known = id === undefined ? name : serverNames.find((each) => peerId(each) === id);
    if (known !== undefined) names.add(known);
  }
  const length = Math.max(0, clusterSize(members) - names.size);
  const others = serverNames.filter((name) => !names.has(name));
  // A name too many may be that of a server that was replaced.
  const rest = others.length === length ? others : Array.from({ length }, () => "");
  return [...[...names].sort(), ...rest];
}
