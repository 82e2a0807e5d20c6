// Simulates a cluster deterministically with two servers: a replica that hosts the consumers, and a
// leader that answers STREAM.INFO and STREAM.MSG.GET.
import type { ClusterInfo, PeerInfo } from "@nats-io/jetstream";
import { nanos } from "@nats-io/nats-core";
import type { AppendEffect, FollowEffect, Message } from "@ringwall/actor";
import { eventually, startNats } from "@ringwall/test-server";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { type Bus, connectBus, ensureTopology } from "../index.ts";
import { append } from "./append.ts";
import { readStreamInfo } from "./read.ts";
import { Readers } from "./readers.ts";

const STREAM = "rw-VERSIONS";

function peer(name: string, silentMs = 0): PeerInfo {
  return { name, current: true, offline: false, active: nanos(silentMs), lag: 0 };
}

const HEALTHY: ClusterInfo = { leader: "a", replicas: [peer("b"), peer("c", 60_000)] };

const servers: Awaited<ReturnType<typeof startNats>>[] = [];
let replica: Bus;
let leader: Bus;
let readers: Readers;
let seen: Message[];
/** Set while the replica answers STREAM.INFO itself. */
let staleAnswer: ClusterInfo | undefined;
let staleAnswers: number;
let leaderReads: number;

async function startServer(): Promise<Bus> {
  const nats = await startNats();
  servers.push(nats);
  return connectBus({ ...nats.access, name: "test" });
}

beforeAll(async () => {
  [replica, leader] = await Promise.all([startServer(), startServer()]);
});

afterAll(async () => {
  await Promise.all([replica.close(), leader.close()]);
  await Promise.all(servers.map((server) => server.stop()));
});

beforeEach(async () => {
  await Promise.all([ensureTopology(replica), ensureTopology(leader)]);
  seen = [];
  staleAnswer = undefined;
  staleAnswers = 0;
  leaderReads = 0;
  readers = new Readers(
    replica,
    { full: false, deliver: (message) => seen.push(message), whenRoom: (call) => call() },
    "test",
  );
});

afterEach(async () => {
  readers.close();
  vi.restoreAllMocks();
  await Promise.all([replica, leader].map((bus) => bus.jsm.streams.delete(STREAM)));
  await Promise.all(servers.map((server) => server.deletionsFinished()));
});

function formCluster(): void {
  const { streams } = replica.jsm;
  const ownInfo = streams.info.bind(streams);
  vi.spyOn(streams, "info").mockImplementation(async (name) => {
    const cluster = staleAnswer;
    if (cluster === undefined)
      return { ...(await leader.jsm.streams.info(name)), cluster: HEALTHY };
    staleAnswers += 1;
    return { ...(await ownInfo(name)), cluster };
  });
  vi.spyOn(streams, "getMessage").mockImplementation(async (name, query) => {
    const message = await leader.jsm.streams.getMessage(name, query);
    leaderReads += 1;
    if (message === null) return null;
    // Replicas keep the leader's timestamps; here the two servers each set their own.
    const delivered = seen.find(
      (each) => each.kind === "record" && each.record.sequence === message.seq,
    );
    if (delivered?.kind !== "record") return message;
    return Object.create(message, { time: { value: new Date(delivered.record.timeUnixMs) } });
  });
}

async function store(bus: Bus, partitions: readonly number[]): Promise<void> {
  for (const partition of partitions) await bus.nc.request(`rw.version.${partition}`, "x");
}

function follow(filters: readonly string[], from: FollowEffect["from"] = "all"): void {
  readers.follow({ kind: "follow", reader: "r", stream: "VERSIONS", filters, from });
}

/** Sequences of the records, and the kinds of all other messages. */
const history = () =>
  seen.map((each) => (each.kind === "record" ? each.record.sequence : each.kind));
const caughtUp = () => eventually("caught-up", () => history().includes("caught-up"));

describe("a reader whose consumer is on a lagging replica", () => {
  it.each([
    { replicated: 0, filters: [], expected: [1, 2, 3, 4] },
    { replicated: 2, filters: [], expected: [1, 2, 3, 4] },
    { replicated: 1, filters: ["rw.version.*"], expected: [1, 2, 3, 4] },
    { replicated: 2, filters: ["rw.version.9", "rw.version.0"], expected: [1, 3] },
  ])(
    "catches up only after the leader's records ($replicated of 4 replicated, filters $filters)",
    async ({ replicated, filters, expected }) => {
      const partitions = [0, 1, 0, 1];
      await store(leader, partitions);
      await store(replica, partitions.slice(0, replicated));
      formCluster();
      follow(filters);
      await eventually("a decision", () => leaderReads > 0 || history().includes("caught-up"));
      await store(replica, partitions.slice(replicated));
      await caughtUp();
      expect(history()).toEqual([...expected, "caught-up"]);
    },
  );

  it("catches up at once if the missing records do not match its filter", async () => {
    await store(leader, [0, 1, 1]);
    await store(replica, [0]);
    formCluster();
    follow(["rw.version.0"]);
    await caughtUp();
    expect(history()).toEqual([1, "caught-up"]);
  });

  it("catches up at once if all records are older than its start time", async () => {
    await store(leader, [0, 1]);
    formCluster();
    follow([], { sinceUnixMs: Date.now() + 3_600_000 });
    await caughtUp();
    expect(history()).toEqual(["caught-up"]);
  });

  it("delivers all records if its start time is earlier than any date", async () => {
    await store(leader, [0, 1]);
    await store(replica, [0, 1]);
    formCluster();
    follow([], { sinceUnixMs: Date.now() - Number.MAX_SAFE_INTEGER });
    await caughtUp();
    expect(history()).toEqual([1, 2, "caught-up"]);
  });

  it("replaces a consumer that makes no progress", async () => {
    await store(leader, [0, 0]);
    await store(replica, [0]);
    formCluster();
    const added = vi.spyOn(replica.jsm.consumers, "add");
    follow([]);
    await eventually("a second consumer", () => added.mock.calls.length > 1);
    await store(replica, [0]);
    await caughtUp();
    expect(history()).toEqual([1, 2, "caught-up"]);
  });
});

describe("a STREAM.INFO answer that is not from a current leader", () => {
  it.each<[string, ClusterInfo]>([
    ["names no leader", { replicas: [peer("a"), peer("c")] }],
    ["comes from a follower", { leader: "a", replicas: [peer("a"), peer("c")] }],
    ["comes from an isolated leader", { leader: "b", replicas: [peer("a", 5e3), peer("c", 5e3)] }],
  ])("means unavailable if it %s", async (_title, cluster) => {
    formCluster();
    staleAnswer = cluster;
    const outcome = await readStreamInfo(replica, "VERSIONS", "tag");
    expect(outcome).toMatchObject({ ok: false, code: "unavailable" });
  });

  it("does not make a reader conclude that the stream was rolled back", async () => {
    await store(leader, [0, 1, 1]);
    await store(replica, [0]);
    formCluster();
    follow(["rw.version.0"]);
    await caughtUp();
    staleAnswer = { replicas: [peer("a"), peer("c")] };
    readers.restartAll();
    await eventually("a retry", () => staleAnswers > 1 || history().includes("reader-lost"));
    staleAnswer = undefined;
    await store(leader, [0]);
    await store(replica, [1, 1, 0]);
    await eventually("the next message", () => seen.length === 3);
    expect(history()).toEqual([1, "caught-up", 4]);
  });
});

describe("an append that is answered with 10164, a write in flight", () => {
  const effect: AppendEffect = {
    kind: "append",
    tag: "tag",
    stream: "VERSIONS",
    subject: "rw.version.0",
    payload: new Uint8Array(1),
    expect: { sequence: 0 },
    write: "test:1",
  };

  /** Answers 10164 twice, then lets the write in flight commit. */
  function holdWrite(commit: () => Promise<unknown>): void {
    const error = { code: 400, err_code: 10164, description: "wrong last sequence" };
    const inFlight = Object.create(null, { json: { value: () => ({ error }) } });
    vi.spyOn(replica.acknowledgements, "publish")
      .mockResolvedValueOnce(inFlight)
      .mockImplementationOnce(async () => {
        await commit();
        return inFlight;
      });
  }

  it("succeeds, and stores once, if that write is its own", async () => {
    holdWrite(() => append(replica, effect, () => 0));
    expect(await append(replica, effect, () => 0)).toMatchObject({ message: { sequence: 1 } });
    expect((await replica.jsm.streams.info(STREAM)).state.messages).toBe(1);
  });

  it("loses its fence if that write is another writer's", async () => {
    holdWrite(() => store(replica, [0]));
    const outcome = await append(replica, effect, () => 0);
    expect(outcome).toMatchObject({ code: "fence-lost", detail: expect.stringContaining("10071") });
  });

  it("is unavailable if that write is still in flight at the deadline", async () => {
    holdWrite(async () => undefined);
    const clock = vi.fn(() => 60_000).mockReturnValueOnce(0);
    expect(await append(replica, effect, clock)).toMatchObject({ code: "unavailable" });
  });
});
