import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  AckStatus,
  AgentState,
  ContentWantSchema,
  LeaseBatchSchema,
  ReportWorkloadResponseSchema,
  SessionTakenSchema,
  StatusPageSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { Bench, claim } from "./testing/bench.ts";
import { advance, body, commit, epoch, inputsAt, registered, stored } from "./testing/records.ts";
import { A, B, C, step, store, synced, withHead } from "./testing/scenes.ts";

describe("a starting gateway", () => {
  it("does not subscribe to Hellos until it has read its streams", () => {
    const bench = new Bench();
    bench.step({ kind: "start" });
    const heard = () => bench.hears(bench.names.agent("KEY", "web-1").hello, "group");
    expect(heard()).toBe(false);
    bench.feed(commit("rw", 1));
    bench.read();
    expect(heard()).toBe(true);
  });
});

describe("a gateway whose CONFIG is empty", () => {
  function empty(): Bench {
    const bench = new Bench();
    bench.step({ kind: "start" });
    bench.feed(registered("rw", "web-1"));
    bench.read();
    return bench;
  }

  it("is ready, and keeps a new agent pending without a policy", () => {
    const bench = empty();
    bench.hello();
    expect(bench.state()).toBe(AgentState.PENDING);
    expect(bench.status().detail).toContain("no commit yet");
    expect(bench.pushes()).toEqual([]);
    expect(bench.all("ready").at(-1)).toMatchObject({ ready: true });
  });

  it("pushes no policy that is left in VERSIONS", () => {
    const bench = empty();
    bench.feed(...stored("rw", A), epoch("rw", 1n));
    bench.feed(advance("rw", "web-1", undefined, { version: 1, policy: A }));
    bench.hello();
    expect(bench.pushes()).toEqual([]);
  });

  it("is held once an agent reports a policy", () => {
    const bench = empty();
    bench.hello("web-1", claim(A, 1));
    expect(bench.state()).toBe(AgentState.HELD);
    expect(bench.pushes()).toEqual([]);
    expect(bench.all("ready").at(-1)).toMatchObject({
      ready: false,
      reason: "held: CONFIG has no commit, but agent web-1 has a policy",
    });
  });

  it("is held once another gateway lists an agent with a policy", () => {
    const bench = empty();
    const workloads = [{ workload: "db-1", ackedVersion: 3n }];
    const page = create(StatusPageSchema, { gateway: "gw2", workloads });
    const payload = toBinary(StatusPageSchema, page);
    bench.record("STATUS", { subject: bench.names.status("gw2", 0), payload });
    expect(bench.all("ready").at(-1)).toMatchObject({
      ready: false,
      reason: "held: CONFIG has no commit, but agent db-1 has a policy",
    });
  });
});

describe("an agent session", () => {
  it("ends with a directive to the agent when another gateway announces a newer one", () => {
    const bench = synced();
    const { session } = bench.push();
    const taken = create(SessionTakenSchema, {
      workload: "web-1",
      session: session + 1n,
      gateway: "gw2",
    });
    bench.deliver("rw.gateway.session", toBinary(SessionTakenSchema, taken));
    expect(bench.last("web-1", "directive").session).toBe(session);
    step(bench, 1, 2, [A, B]);
    expect(bench.pushes()).toHaveLength(1);
  });

  it("ends with a directive when a second agent with the same id says Hello", () => {
    const bench = synced();
    const first = bench.push().session;
    bench.hello("web-1", { nonce: 77n });
    expect(bench.last("web-1", "directive").session).toBe(first);
  });

  it("is told to reconnect if the gateway does not know it", () => {
    const bench = withHead();
    bench.up("web-1", 5n, { case: "heartbeat", value: {} });
    expect(bench.last("web-1", "directive").session).toBe(5n);
  });

  it("goes OFFLINE and gets no pushes after three missed heartbeats", () => {
    const bench = synced();
    bench.wait(41_000);
    expect(bench.state()).toBe(AgentState.OFFLINE);
    step(bench, 1, 2, [A, B]);
    expect(bench.pushes()).toHaveLength(1);
  });

  it("goes OFFLINE immediately on a farewell message", () => {
    const bench = synced();
    expect(bench.state()).toBe(AgentState.SYNCED);
    bench.up("web-1", bench.push().session, { case: "farewell", value: {} });
    expect(bench.state()).toBe(AgentState.OFFLINE);
  });

  it("gets a pulse with the last sequence number in every interval", () => {
    const bench = synced();
    bench.wait(10_000);
    const pulses = bench.downs().filter(({ body: { case: kind } }) => kind === "pulse");
    expect(pulses).toHaveLength(1);
    expect(pulses[0]?.body.value).toMatchObject({ lastSeq: 2n });
  });

  it("gets no pulse right after it has acknowledged everything", () => {
    const bench = synced();
    bench.wait(4000);
    step(bench, 1, 2, [A, B]);
    bench.ack(bench.push());
    bench.effects = [];
    bench.wait(4000);
    const pulses = () => bench.downs().filter(({ body: { case: kind } }) => kind === "pulse");
    expect(pulses()).toHaveLength(0);
    bench.wait(12_000);
    expect(pulses().length).toBeGreaterThan(0);
  });

  it("reuses the same STATUS page across 10,000 reconnects", () => {
    const bench = withHead();
    const pages = new Set<string>();
    for (let round = 0; round < 10_000; round += 1) {
      bench.effects = [];
      bench.hello("web-1", { nonce: BigInt(round) });
      bench.ack(bench.last("web-1", "helloAck"), AckStatus.REFUSED);
      // Stay below the per-agent rate limit.
      bench.wait(20);
      for (const { subject } of bench.all("append")) pages.add(subject);
    }
    expect([...pages]).toEqual([bench.names.status("gw1", 0)]);
  });

  it("gets a directive and no further pushes when its gateway stops", () => {
    const bench = synced();
    bench.step({ kind: "stop" });
    expect(bench.last("web-1", "directive").body.value).toMatchObject({
      reason: "this gateway is shutting down",
    });
    bench.effects = [];
    store(bench, B);
    bench.feed(advance("rw", "web-1", { version: 1, policy: A }, { version: 2, policy: B }));
    expect(bench.pushes()).toEqual([]);
  });
});

describe("the gateway's timers", () => {
  it("publish one lease batch that lists the agents heard from", () => {
    const bench = synced();
    bench.wait(2000);
    const batches = bench
      .all("publish")
      .filter(({ subject }) => subject === "rw.lease")
      .map(({ payload }) => fromBinary(LeaseBatchSchema, payload).workloads);
    expect(batches).toEqual([["web-1"]]);
  });

  it("write a STATUS page at most once a second, however many acknowledgements arrive", () => {
    const bench = synced();
    for (let version = 1; version < 10; version += 1) {
      step(bench, version, version + 1, version % 2 === 1 ? [A, B] : [B, A]);
      bench.ack(bench.push());
    }
    bench.wait(1000);
    const pages = bench.all("append");
    expect(pages).toHaveLength(1);
    const page = fromBinary(StatusPageSchema, pages[0]?.payload ?? new Uint8Array());
    expect(page.workloads).toMatchObject([{ workload: "web-1", ackedVersion: 10n }]);
  });

  it("retry a report that the registrar did not answer", () => {
    const bench = withHead();
    bench.hello("web-1", { inventory: {} });
    const tag = bench.requests().at(-1)?.tag ?? "";
    bench.step({ kind: "failed", tag, effect: "request", code: "no-responders", detail: "" });
    bench.wait(2000);
    expect(bench.requests()).toHaveLength(2);
    const refusal = create(ReportWorkloadResponseSchema, {
      error: { code: "invalid", message: "no" },
    });
    bench.step({
      kind: "response",
      tag: bench.requests().at(-1)?.tag ?? "",
      payload: toBinary(ReportWorkloadResponseSchema, refusal),
    });
    bench.ack(bench.push());
    expect(bench.status().detail).toBe("report refused: no");
  });
});

describe("policy content", () => {
  it("is read from the stream on a cache miss, requested if absent, then read again", () => {
    const bench = Bench.ready();
    bench.feed(advance("rw", "web-1", undefined, { version: 1, policy: A }));
    bench.hello();
    const [read] = bench.all("read-last");
    bench.step({ kind: "read", tag: read?.tag ?? "", record: undefined });
    bench.wait(500);
    const want = bench.all("publish").find(({ subject }) => subject === "rw.internal.content.want");
    expect(fromBinary(ContentWantSchema, want?.payload ?? new Uint8Array()).digests).toHaveLength(
      1,
    );
    expect(bench.all("read-last")).toHaveLength(2);
    for (const entry of stored("rw", A).reverse()) {
      const record = { ...entry, sequence: 1, headers: {}, timeUnixMs: 0 };
      const asked = bench.all("read-last").findLast(({ subject }) => subject === entry.subject);
      bench.step({ kind: "read", tag: asked?.tag ?? "", record });
    }
    expect(bench.pushes()).toHaveLength(1);
  });

  it("is requested in one message when several bodies are missing", () => {
    const bench = Bench.ready();
    for (const [workload, policy] of [
      ["web-1", A],
      ["web-2", B],
      ["web-3", C],
    ] as const) {
      bench.feed(registered("rw", workload));
      bench.feed(epoch("rw", 1n, { inputs: inputsAt(1) }));
      bench.feed(advance("rw", workload, undefined, { version: 1, policy }));
      bench.hello(workload);
    }
    for (const { tag } of bench.all("read-last")) {
      bench.step({ kind: "read", tag, record: undefined });
    }
    bench.wait(500);
    const wants = bench
      .all("publish")
      .filter(({ subject }) => subject === "rw.internal.content.want")
      .map(({ payload }) => fromBinary(ContentWantSchema, payload).digests.length);
    expect(wants).toEqual([3]);
  });

  it("is reassembled from several parts", () => {
    const bench = Bench.ready();
    const peers = Array.from(
      { length: 300 },
      (_unused, index) => `10.1.${index >> 8}.${index & 255}/32`,
    );
    const large = body(...peers);
    for (const entry of stored("rw", large, 700)) bench.feed(entry);
    bench.feed(advance("rw", "web-1", undefined, { version: 1, policy: large }));
    bench.hello();
    expect(bench.push().body.case).toBe("snapshot");
  });
});

describe("a gateway that has not read its streams yet", () => {
  it("leaves status requests to other gateways instead of reporting version 0", () => {
    const bench = new Bench();
    const asked = () =>
      bench.effects.flatMap((effect) =>
        effect.kind === "listen" && effect.queue !== undefined && effect.subject.includes(".api.")
          ? [effect.subject]
          : [],
      );
    bench.step({ kind: "start" });
    expect(asked()).toEqual([]);
    bench.read();
    expect(asked()).toContain("rw.api.status.list");
  });
});
