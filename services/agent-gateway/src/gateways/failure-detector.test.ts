import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { AGENT_KEY } from "@ringwall/testkit";
import {
  AgentState,
  SessionTakenSchema,
  StatusPageSchema,
  UpSchema,
  type WorkloadStatusSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { Bench } from "../testing/bench.ts";
import { withHead } from "../testing/scenes.ts";
import { GatewayFailureDetector } from "./failure-detector.ts";

const SECONDS = 6;

/** Delivers the heartbeat that `gateway` broadcasts to all gateways. */
function sign(bench: Bench, gateway: string): void {
  taken(bench, { gateway });
}

function taken(bench: Bench, said: MessageInitShape<typeof SessionTakenSchema>): void {
  const payload = toBinary(SessionTakenSchema, create(SessionTakenSchema, said));
  bench.deliver(bench.names.gatewaySession, payload);
}

/** Feeds a STATUS page written by another gateway. */
function page(
  bench: Bench,
  gateway: string,
  workload: MessageInitShape<typeof WorkloadStatusSchema>,
) {
  const value = create(StatusPageSchema, {
    gateway,
    seenUnixMs: BigInt(bench.wallMs),
    workloads: [workload],
  });
  const payload = toBinary(StatusPageSchema, value);
  bench.record("STATUS", { subject: bench.names.status(gateway, 0), payload });
}

const HELLO = (bench: Bench) => bench.names.agent(AGENT_KEY, "web-1").hello;
const listed = { workload: "web-1", session: 77n, state: AgentState.SYNCED };

describe("gateway failure detection", () => {
  it("reports a peer once, after six own heartbeats return without one from the peer", () => {
    const watch = new GatewayFailureDetector("gw1");
    watch.recordBeacon("gw2", 0);
    for (let second = 1; second < SECONDS; second += 1)
      expect(watch.recordBeacon("gw1", 0)).toEqual([]);
    expect(watch.recordBeacon("gw1", 0)).toEqual(["gw2"]);
    expect(watch.recordBeacon("gw1", 0)).toEqual([]);
  });

  it("does not report a peer whose heartbeats keep arriving", () => {
    const watch = new GatewayFailureDetector("gw1");
    for (let second = 0; second < 3 * SECONDS; second += 1) {
      watch.recordBeacon("gw2", 0);
      expect(watch.recordBeacon("gw1", 0)).toEqual([]);
    }
  });

  it("tells the agents of a dead gateway to reconnect", () => {
    const bench = withHead();
    page(bench, "gw2", listed);
    sign(bench, "gw2");
    for (let second = 0; second < SECONDS; second += 1) {
      expect(bench.downs()).toEqual([]);
      sign(bench, "gw1");
    }
    expect(bench.downs()).toMatchObject([{ session: 77n, body: { case: "directive" } }]);
  });

  it.each([
    ["does not list the agent yet", undefined],
    ["still lists the agent's previous session", 70n],
    ["lists the session too", 77n],
  ])("tells the agent of an announced session to reconnect when STATUS %s", (_title, session) => {
    const bench = withHead();
    if (session !== undefined) page(bench, "gw2", { ...listed, session });
    taken(bench, { workload: "web-1", session: 77n, gateway: "gw2" });
    for (let second = 0; second < SECONDS; second += 1) {
      expect(bench.downs()).toEqual([]);
      sign(bench, "gw1");
    }
    expect(bench.downs()).toMatchObject([{ session: 77n, body: { value: { gatewayGone: true } } }]);
  });

  it("ignores an agent that has moved to a live gateway", () => {
    const bench = withHead();
    taken(bench, { workload: "web-1", session: 77n, gateway: "gw2" });
    taken(bench, { workload: "web-1", session: 78n, gateway: "gw3" });
    for (let second = 0; second < SECONDS; second += 1) {
      sign(bench, "gw3");
      sign(bench, "gw1");
    }
    expect(bench.downs()).toEqual([]);
  });

  it("ignores an agent that has a session with this gateway", () => {
    const bench = withHead();
    page(bench, "gw2", listed);
    sign(bench, "gw2");
    bench.hello();
    const before = bench.downs().length;
    for (let second = 0; second < SECONDS; second += 1) sign(bench, "gw1");
    expect(bench.downs()).toHaveLength(before);
  });

  it("finds a gateway that died before this one started, from its STATUS pages", () => {
    const bench = withHead();
    page(bench, "gw2", listed);
    for (let second = 0; second < SECONDS; second += 1) sign(bench, "gw1");
    expect(bench.downs()).toMatchObject([{ session: 77n, body: { case: "directive" } }]);
  });

  it("broadcasts a heartbeat every second", () => {
    const bench = withHead();
    bench.effects = [];
    bench.wait(3000);
    const signs = bench
      .all("publish")
      .filter(({ subject }) => subject === bench.names.gatewaySession)
      .map(({ payload }) => fromBinary(SessionTakenSchema, payload));
    expect(signs.map(({ workload, gateway }) => [workload, gateway])).toEqual(
      Array.from({ length: 3 }, () => ["", "gw1"]),
    );
  });
});

describe("a Hello that may have been routed to a dead gateway", () => {
  /** Returns gw1 after it has detected that gw2 is dead. */
  function alone(): Bench {
    const bench = withHead();
    sign(bench, "gw2");
    for (let second = 0; second < SECONDS; second += 1) sign(bench, "gw1");
    bench.wait(1000);
    return bench;
  }

  const overhear = (bench: Bench) => {
    const hello = create(UpSchema, {
      body: { case: "hello", value: { nonce: 9n, schemaLevel: 1 } },
    });
    bench.deliver(HELLO(bench), toBinary(UpSchema, hello));
  };

  it("is answered after a short wait if no gateway has claimed it", () => {
    const bench = alone();
    expect(bench.hears(HELLO(bench), "alone")).toBe(true);
    overhear(bench);
    expect(bench.downs()).toEqual([]);
    bench.wait(1000);
    expect(bench.last("web-1", "helloAck").body.value).toMatchObject({ nonce: 9n });
  });

  it("is ignored if another gateway claims it", () => {
    const bench = alone();
    overhear(bench);
    taken(bench, { workload: "web-1", session: 5n, gateway: "gw3" });
    bench.wait(2000);
    expect(bench.downs()).toEqual([]);
  });

  it("is ignored if another gateway's claim arrives before it", () => {
    const bench = alone();
    taken(bench, { workload: "web-1", session: 5n, gateway: "gw3" });
    overhear(bench);
    bench.wait(1500);
    expect(bench.downs()).toEqual([]);
  });

  it("is subscribed to only until the dead gateway sends a heartbeat again", () => {
    const bench = alone();
    sign(bench, "gw2");
    bench.wait(1000);
    expect(bench.hears(HELLO(bench), "alone")).toBe(false);
    expect(bench.hears(HELLO(bench), "group")).toBe(true);
  });

  it("is handled only by the first live gateway by name, and only for a limited time", () => {
    const watch = new GatewayFailureDetector("gw5");
    watch.recordBeacon("gw2", 0);
    watch.recordBeacon("gw9", 0);
    for (let second = 0; second < SECONDS; second += 1) {
      watch.recordBeacon("gw2", 0);
      watch.recordBeacon("gw5", 0);
    }
    expect(watch.isStandIn(0)).toBe(false);
    for (let second = 0; second < SECONDS; second += 1) watch.recordBeacon("gw5", 0);
    expect(watch.isStandIn(0)).toBe(true);
    expect(watch.isStandIn(7 * 60_000)).toBe(false);
  });
});
