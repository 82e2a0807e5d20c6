import { describe, expect, it } from "vitest";
import type { Replica, Sample, ServerSample, StreamSample } from "./sample.ts";
import { type Evidence, evaluateServers } from "./verdict.ts";

const clock = (leastMs = 0, mostMs = leastMs + 5) => ({ leastMs, mostMs });
const replica = (server: string, own: Partial<Replica> = {}): Replica => ({
  server,
  isOffline: false,
  silentMs: 100,
  lag: 0,
  ...own,
});
const stream = (c: Partial<Replica> = {}, own: Partial<StreamSample> = {}): StreamSample => ({
  leader: "a",
  replicas: [replica("b"), replica("c", c)],
  firstSequence: 1,
  lastSequence: 43,
  expires: false,
  clock: clock(),
  ...own,
});
const server = (lastSequence = 43, messages = lastSequence): ServerSample => ({
  clock: clock(),
  streams: new Map([["rw-CONFIG", { lastSequence, messages }]]),
});

/** A sample in which a and b are healthy. */
function sample(commits: StreamSample | undefined, c?: ServerSample): Sample {
  const healthy = server(commits?.lastSequence);
  const servers = new Map(Object.entries({ a: healthy, b: healthy, ...(c && { c }) }));
  return { through: "a", meta: "led", streams: new Map([["rw-CONFIG", commits]]), servers };
}

function verdict(last: Sample, more: Partial<Evidence> = {}): string[] {
  const { quorum, problems, unchecked } = evaluateServers({
    first: last,
    previous: last,
    last,
    ...more,
  });
  return [
    quorum,
    ...problems.map(({ server, kind }) => `${server} ${kind}`),
    ...unchecked.map(() => "unchecked"),
  ];
}

describe("the verdict on three servers", () => {
  const healthy = sample(stream(), server());
  const silent = { silentMs: 9000 };

  it.each<[string, Sample, string[]]>([
    ["healthy servers", healthy, ["ok"]],
    ["a silent server", sample(stream(silent)), ["at-risk", "c down"]],
    [
      "a disabled store",
      sample(stream(silent), { ...server(), streams: undefined }),
      ["at-risk", "c no-store"],
    ],
    [
      "a server that runs but does not replicate",
      sample(stream(silent), server()),
      ["at-risk", "c behind"],
    ],
    ["a lag without writes", sample(stream({ lag: 3 }), server()), ["at-risk", "c behind"]],
    ["a store that has lost its end", sample(stream(), server(40)), ["at-risk", "c behind"]],
    ["a store that lacks a record", sample(stream(), server(43, 42)), ["at-risk", "c different"]],
    ["records that expire", sample(stream({}, { expires: true }), server(43, 42)), ["ok"]],
    ["a wrong clock", sample(stream(), { ...server(), clock: clock(-60_000) }), ["ok", "c clock"]],
    ["a slow answer", sample(stream(), { ...server(), clock: clock(-9000, 10) }), ["ok"]],
    ["a replicating server that does not answer", sample(stream()), ["ok", "unchecked"]],
    ["keys without the permission", { ...healthy, servers: undefined }, ["ok", "unchecked"]],
    [
      "such keys and a silent server",
      { ...sample(stream(silent)), servers: undefined },
      ["at-risk", "c down", "unchecked"],
    ],
    ["a timeout", sample(undefined), ["unknown"]],
    [
      "a server that is missing from an election",
      { ...sample(stream({}, { leader: undefined })), meta: "leaderless" },
      ["lost", "c down"],
    ],
    ["a leaderless meta group", { ...healthy, meta: "leaderless" }, ["lost"]],
  ])("is right about %s", (_, last, expected) => {
    expect(verdict(last)).toEqual(expected);
  });

  it("tolerates a replica that trails new writes", () => {
    const last = sample(stream({ lag: 5 }, { lastSequence: 60 }), server(55));
    expect(verdict(last, { first: healthy })).toEqual(["ok"]);
  });

  it("tolerates a purge that has not reached every replica", () => {
    expect(verdict(sample(stream(), server(43, 42)), { previous: healthy })).toEqual(["ok"]);
  });

  it("names a server with a damaged commit, and one whose commits could not be read", () => {
    const commits = { damaged: [{ server: "c", sequence: 8 }], unread: ["b"] };
    expect(verdict(healthy, { commits })).toEqual(["at-risk", "c different", "unchecked"]);
  });

  it("compares clocks with most servers', not with the local one", () => {
    const ahead = { ...server(), clock: clock(180_000) };
    const last = { ...healthy, servers: new Map(["a", "b", "c"].map((name) => [name, ahead])) };
    const instances = [
      { instance: "1", host: "right", clock: clock(180_000) },
      { instance: "2", host: "wrong", clock: clock() },
    ];
    expect(verdict(last, { instances })).toEqual(["ok", "wrong clock"]);
  });
});
