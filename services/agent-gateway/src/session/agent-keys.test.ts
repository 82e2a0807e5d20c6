import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { HEADER, purgeHeaders } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import {
  AckStatus,
  AgentState,
  DirectiveKind,
  DownSchema,
  ReportWorkloadRequestSchema,
  UpSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { MESSAGES_PER_SECOND, UNREGISTERED_LIMIT } from "../limits.ts";
import type { Bench } from "../testing/bench.ts";
import { body, registered } from "../testing/records.ts";
import { A, step, synced, withHead } from "../testing/scenes.ts";

const STRANGER = "UAXCSTRANGER";
const DEAD_MS = 42_000;

/** Delivers a Hello on the subject of the given key. */
function helloUnder(bench: Bench, key: string, workload = "web-1"): void {
  const up = create(UpSchema, { body: { case: "hello", value: { nonce: 7n, schemaLevel: 1 } } });
  bench.deliver(bench.names.agent(key, workload).hello, toBinary(UpSchema, up), "group");
}

function counted(bench: Bench, name: string): number {
  return bench.all("count").filter((effect) => effect.name === name).length;
}

function sentTo(bench: Bench, key: string): number {
  const { down } = bench.names.agent(key, "web-1");
  return bench.all("publish").filter(({ subject }) => subject === down).length;
}

describe("a key that is not authorized for a workload", () => {
  it("gets no session, reply or policy, and does not end the real agent's session", () => {
    const bench = synced();
    bench.effects = [];
    helloUnder(bench, STRANGER);
    expect(counted(bench, "ringwall_foreign_keys_total")).toBe(1);
    step(bench, 1, 2, [A, body("10.0.0.9/32")]);
    expect(sentTo(bench, STRANGER)).toBe(0);
    expect(sentTo(bench, AGENT_KEY)).toBe(1);
  });

  it("cannot acknowledge a push in the real agent's session", () => {
    const bench = withHead();
    const session = bench.hello();
    const { digest, epoch, headVersion: version, seq } = bench.push();
    const value = { epoch, version, digest, seq, status: AckStatus.APPLIED };
    const up = create(UpSchema, { session, body: { case: "ack", value } });
    bench.deliver(bench.names.agent(STRANGER, "web-1").up("gw1"), toBinary(UpSchema, up));
    expect(bench.state()).toBe(AgentState.PENDING);
  });
});

describe("the status of an unregistered agent", () => {
  it("includes the agent's key in the suggested `workload admit` command", () => {
    const bench = withHead();
    bench.hello("web-9");
    expect(bench.status("web-9")).toMatchObject({
      state: AgentState.PENDING,
      detail: expect.stringContaining(`ringwall workload admit web-9 --key ${AGENT_KEY}`),
    });
  });
});

describe("a key that the registry revokes", () => {
  it("loses its session immediately and is sent nothing more", () => {
    const bench = synced();
    bench.feed({ ...registered("rw", "web-1"), headers: {} });
    bench.effects = [];
    step(bench, 1, 2, [A, body("10.0.0.9/32")]);
    helloUnder(bench, AGENT_KEY);
    expect(sentTo(bench, AGENT_KEY)).toBe(0);
  });

  it("is told why its session ended", () => {
    const bench = withHead();
    const session = bench.hello();
    bench.effects = [];
    bench.feed({ ...registered("rw", "web-1"), headers: {} });
    const { down } = bench.names.agent(AGENT_KEY, "web-1");
    const sent = bench.all("publish").filter(({ subject }) => subject === down);
    const value = { kind: DirectiveKind.REENROL, reason: expect.stringContaining("revoked") };
    expect(sent.map(({ payload }) => fromBinary(DownSchema, payload))).toMatchObject([
      { session, body: { case: "directive", value } },
    ]);
  });

  it("is superseded by the key that the registry lists instead", () => {
    const bench = synced();
    bench.feed({ ...registered("rw", "web-1"), headers: { [HEADER.keys]: STRANGER } });
    helloUnder(bench, STRANGER);
    expect(sentTo(bench, STRANGER)).toBeGreaterThan(1);
  });
});

describe("a key that a record lists as revoked", () => {
  const revoke = (bench: Bench, workload: string) =>
    bench.feed({ ...registered("rw", workload), headers: { [HEADER.revokedKeys]: STRANGER } });
  function opens(bench: Bench, workload: string): boolean {
    bench.effects = [];
    helloUnder(bench, STRANGER, workload);
    return counted(bench, "ringwall_sessions_opened_total") === 1;
  }

  it("loses its sessions for unregistered ids, and can open no more", () => {
    const bench = withHead();
    expect(opens(bench, "made-up-1")).toBe(true);
    bench.hello("honest");
    revoke(bench, "web-2");
    expect(counted(bench, "ringwall_revoked_sessions_total")).toBe(1);
    expect(bench.status("honest")).toMatchObject({ state: AgentState.PENDING });
    expect(opens(bench, "made-up-2")).toBe(false);
    expect(counted(bench, "ringwall_foreign_keys_total")).toBe(1);
  });

  it("still acts for another workload whose record authorizes it", () => {
    const bench = withHead();
    bench.feed({ ...registered("rw", "web-1"), headers: { [HEADER.keys]: STRANGER } });
    revoke(bench, "web-2");
    expect(opens(bench, "web-1")).toBe(true);
  });

  it("is forgotten with the last record that lists it", () => {
    const bench = withHead();
    for (const id of ["web-2", "web-3"]) revoke(bench, id);
    const opened = ["web-2", "web-3"].map((id) => {
      bench.feed({ ...registered("rw", id), payload: new Uint8Array(), headers: purgeHeaders() });
      return opens(bench, "made-up");
    });
    expect(opened).toEqual([false, true]);
  });
});

describe("a retired key", () => {
  it("increments the retired-key counter that reveals cloned hosts, and is sent nothing", () => {
    const bench = synced();
    const headers = { [HEADER.keys]: STRANGER, [HEADER.retiredKeys]: AGENT_KEY };
    bench.feed({ ...registered("rw", "web-1"), headers });
    bench.effects = [];
    helloUnder(bench, AGENT_KEY);
    expect(counted(bench, "ringwall_retired_keys_total")).toBe(1);
    expect(sentTo(bench, AGENT_KEY)).toBe(0);
  });
});

describe("an agent over the rate limit", () => {
  it("has its excess messages dropped until the next second", () => {
    const bench = synced();
    bench.wait(1000);
    bench.effects = [];
    for (let count = 0; count < MESSAGES_PER_SECOND + 9; count += 1) helloUnder(bench, AGENT_KEY);
    expect(counted(bench, "ringwall_dropped_ups_total")).toBe(9);
    bench.wait(1000);
    helloUnder(bench, AGENT_KEY);
    expect(counted(bench, "ringwall_dropped_ups_total")).toBe(9);
  });
});

describe("a host that invents workload ids", () => {
  /** True if a Hello opens a session. */
  function opens(bench: Bench, workload: string): boolean {
    bench.effects = [];
    helloUnder(bench, AGENT_KEY, workload);
    return counted(bench, "ringwall_sessions_opened_total") === 1;
  }

  function flooded(): Bench {
    const bench = withHead();
    for (let index = 0; index < UNREGISTERED_LIMIT; index += 1) {
      bench.effects = [];
      helloUnder(bench, index === 0 ? AGENT_KEY : `${STRANGER}${index}`, `made-up-${index}`);
    }
    return bench;
  }

  it("gets a limited number of sessions across all keys and cannot block registered workloads", () => {
    const bench = flooded();
    expect(opens(bench, "web-9")).toBe(false);
    expect(counted(bench, "ringwall_dropped_ups_total")).toBe(1);
    expect(opens(bench, "web-1")).toBe(true);
  });

  it("frees session slots as the ids are registered or their sessions end", () => {
    const bench = flooded();
    bench.feed(registered("rw", "made-up-0"));
    expect([opens(bench, "web-8"), opens(bench, "web-9")]).toEqual([true, false]);
    bench.wait(DEAD_MS);
    expect(opens(bench, "web-9")).toBe(true);
  });

  it("has neither reports nor flows forwarded for an unregistered id", () => {
    const passed = ["web-1", "made-up"].map((workload) => {
      const bench = withHead();
      const session = bench.hello(workload, { inventory: {} });
      bench.up(workload, session, { case: "flows", value: { id: 1n, parts: 1 } });
      bench.wait(10);
      return bench.requests().length;
    });
    expect(passed).toEqual([2, 0]);
  });
});

describe("a host that reports faster than the registrar answers", () => {
  it("does not starve the reports of other hosts", () => {
    const bench = withHead();
    const ids = Array.from({ length: 300 }, (_, index) => `w-${index}`);
    for (const id of ids) bench.feed(registered("rw", id));
    const [session = 0n] = ids.map((id) => bench.hello(id, { inventory: {} }));
    const asked = bench.requests();
    bench.up("w-0", session, { case: "inventory", value: {} });
    bench.effects = [];
    bench.step({ kind: "response", tag: asked[0]?.tag ?? "", payload: new Uint8Array() });
    const next = bench
      .requests()
      .map(({ payload }) => fromBinary(ReportWorkloadRequestSchema, payload));
    expect(next).toMatchObject([{ id: `w-${asked.length}` }]);
  });
});

describe("a workload that is removed while its agent is offline", () => {
  it("is removed from STATUS", () => {
    const bench = synced();
    bench.wait(DEAD_MS);
    const written = bench.all("append").at(-1)?.tag ?? "";
    bench.step({ kind: "appended", tag: written, sequence: 1 });
    bench.effects = [];
    const record = registered("rw", "web-1");
    bench.feed({ ...record, payload: new Uint8Array(), headers: purgeHeaders() });
    bench.wait(3000);
    const page = bench.all("append").find(({ stream }) => stream === "STATUS");
    expect(page?.payload).toHaveLength(0);
  });
});
