import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { apply, bodyDigest, empty, withVersion } from "@ringwall/rendered";
import { partitionOf, purgeHeaders } from "@ringwall/streams";
import {
  AgentState,
  ClaimRequestSchema,
  ClaimResponseSchema,
  DirectiveKind,
  fromHex,
  HeldResponseSchema,
  PartitionOwnerSchema,
  ReportWorkloadRequestSchema,
  ReportWorkloadResponseSchema,
  SessionTakenSchema,
  StatusReason,
  TakeoverSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type Bench, claim } from "../testing/bench.ts";
import { advance, batch, body, commit, epoch, inputsAt, registered } from "../testing/records.ts";
import { A, B, C, step, store, synced, withHead } from "../testing/scenes.ts";

function removed(workload: string) {
  return { ...registered("rw", workload), payload: new Uint8Array(), headers: purgeHeaders() };
}

describe("a Hello", () => {
  it("is answered in the same step with HelloAck, announcement and snapshot", () => {
    const bench = withHead();
    bench.effects = [];
    bench.hello();
    expect(bench.downs().map(({ body: { case: kind } }) => kind)).toEqual(["helloAck", "snapshot"]);
    expect(bench.downs().map(({ seq }) => seq)).toEqual([1n, 2n]);
    const taken = bench.all("publish").find(({ subject }) => subject === "rw.gateway.session");
    expect(fromBinary(SessionTakenSchema, taken?.payload ?? new Uint8Array())).toMatchObject({
      workload: "web-1",
      gateway: "gw1",
    });
  });

  it("gets a session number above the agent's last one and no lower than the clock", () => {
    const bench = withHead();
    expect(bench.hello()).toBe(BigInt(bench.wallMs));
    const ahead = BigInt(bench.wallMs) + 5_000n;
    expect(bench.hello("web-1", { nonce: 43n, lastSession: ahead })).toBe(ahead + 1n);
  });

  it("is answered once if it is repeated before the reply could have arrived", () => {
    const bench = withHead();
    bench.hello();
    bench.hello();
    expect(bench.downs()).toHaveLength(2);
    bench.wait(3000);
    bench.hello();
    expect(bench.downs().filter(({ body }) => body.case !== "pulse")).toHaveLength(4);
  });

  it("opens no second session when its repeat is delayed by a backlog", () => {
    const bench = withHead();
    bench.hello();
    bench.monotonicMs += 2500;
    bench.hello();
    expect(bench.downs()).toHaveLength(2);
  });

  it("triggers no push when the agent has the head", () => {
    const bench = withHead();
    bench.hello("web-1", claim(A, 1));
    expect(bench.pushes()).toEqual([]);
    expect(bench.state()).toBe(AgentState.SYNCED);
  });

  it("gets one coalesced delta from the agent's version", () => {
    const bench = withHead();
    step(bench, 1, 2, [A, B]);
    step(bench, 2, 3, [B, C]);
    bench.hello("web-1", claim(A, 1));
    const { body: sent, headVersion } = bench.push();
    expect(headVersion).toBe(3n);
    expect(sent.case === "delta" && apply(withVersion(A, 1n), sent.value)).toEqual(
      withVersion(C, 3n),
    );
  });

  it("gets a snapshot when the agent's policy body cannot be found", () => {
    const bench = withHead();
    const lost = body("10.9.9.9/32");
    step(bench, 1, 2, [A, B]);
    bench.hello("web-1", claim(lost, 1));
    expect(bench.pushes()).toEqual([]);
    for (const { tag } of bench.all("read-last")) {
      bench.step({ kind: "read", tag, record: undefined });
    }
    expect(bench.push().body.case).toBe("snapshot");
  });

  it("gets a snapshot when the agent's stored policy is not in force", () => {
    const bench = withHead();
    bench.hello("web-1", { ...claim(A, 1), digest: new Uint8Array() });
    expect(bench.push().body.case).toBe("snapshot");
  });

  it("gets an empty delta into a new epoch when the agent already has the body", () => {
    const bench = withHead();
    const heads = [{ workload: "web-1", version: 4n, digest: fromHex(bodyDigest(A)) }];
    bench.feed(epoch("rw", 9n, { heads, inputs: inputsAt(1) }));
    bench.hello("web-1", claim(A, 1));
    const { body: sent, epoch: at } = bench.push();
    expect(at).toBe(9n);
    expect(sent.case === "delta" && sent.value).toMatchObject({ toVersion: 4n, changes: [] });
  });

  it("gets no policy if the agent is too old, and the status says why", () => {
    const bench = withHead();
    bench.hello("web-1", { schemaLevel: 0 });
    expect(bench.pushes()).toEqual([]);
    expect(bench.status().reason).toBe(StatusReason.AGENT_TOO_OLD);
  });

  it("is not answered if its workload id is invalid", () => {
    const bench = withHead();
    expect(() => bench.hello("Web.1")).toThrow("no helloAck");
  });

  it("is forwarded to the registrar as a report that cannot create a workload", () => {
    const bench = withHead();
    bench.feed(registered("rw", "web-2"));
    bench.hello("web-1", { inventory: { addresses: ["10.0.0.5"] } });
    bench.hello("web-2", { ...claim(A, 3), inventory: { addresses: ["10.0.0.6"] } });
    const reports = bench
      .requests()
      .map(({ payload }) => fromBinary(ReportWorkloadRequestSchema, payload));
    expect(reports).toMatchObject([
      { id: "web-1", existingOnly: true, addresses: ["10.0.0.5"] },
      { id: "web-2", existingOnly: true },
    ]);
    expect(reports.every(({ labels }) => Object.keys(labels).length === 0)).toBe(true);
  });

  it("has every field of its inventory forwarded to the registrar", () => {
    const inventory = {
      addresses: ["10.1.0.4", "fd00::4"],
      services: ["shop/web"],
      annotations: { "endpoint.aether.io/port": "443" },
      outbounds: ["shop/db"],
      attributes: { os: "linux" },
      draining: true,
    };
    const bench = withHead();
    bench.hello("web-1", { inventory });
    const reports = bench
      .requests()
      .map(({ payload }) => fromBinary(ReportWorkloadRequestSchema, payload));
    expect(reports).toMatchObject([{ ...inventory, id: "web-1", source: WorkloadSource.AGENT }]);
  });

  it("from an unregistered workload has its report forwarded after registration", () => {
    const bench = withHead();
    bench.hello("web-2", { inventory: { addresses: ["10.0.0.6"] } });
    bench.effects = [];
    bench.feed(registered("rw", "web-2"));
    const reports = bench
      .requests()
      .map(({ payload }) => fromBinary(ReportWorkloadRequestSchema, payload));
    expect(reports).toMatchObject([{ id: "web-2", addresses: ["10.0.0.6"] }]);
  });

  it("with a large report from before registration gets directives to resend it", () => {
    const bench = withHead();
    const session = bench.hello("web-2", { inventory: { annotations: { a: "x".repeat(9000) } } });
    bench.feed(registered("rw", "web-2"));
    bench.up("web-2", session, { case: "heartbeat", value: {} });
    expect(bench.requests()).toEqual([]);
    const told = bench.downs("web-2").map(({ body }) => body.case);
    expect(told).toEqual(["helloAck", "directive", "directive"]);
  });

  it("has its report resent when its removed workload is registered again", () => {
    const bench = withHead();
    bench.hello("web-1", { inventory: { addresses: ["10.0.0.6"] } });
    const refusal = create(ReportWorkloadResponseSchema, { error: { code: "not_found" } });
    const payload = toBinary(ReportWorkloadResponseSchema, refusal);
    bench.step({ kind: "response", tag: bench.requests().at(-1)?.tag ?? "", payload });
    bench.feed(removed("web-1"));
    bench.effects = [];
    bench.wait(20_000);
    expect(bench.requests()).toEqual([]);
    bench.feed(registered("rw", "web-1"));
    expect(bench.requests()).toHaveLength(1);
  });

  it("is requested again when REGISTRY is recreated and has lost the report", () => {
    const bench = withHead();
    const session = bench.hello("web-2", {
      ...claim(A, 3),
      inventory: { addresses: ["10.0.0.6"] },
    });
    bench.lost("REGISTRY", "stream KV_rw-REGISTRY was recreated");
    const { body } = bench.last("web-2", "directive");
    expect(body.value).toMatchObject({ kind: DirectiveKind.RECONNECT });
    expect(bench.last("web-2", "directive").session).toBe(session);
  });

  it("has its report retried without further backoff once its workload is registered", () => {
    const bench = withHead();
    bench.feed(registered("rw", "web-2"));
    bench.hello("web-2", { ...claim(A, 3), inventory: { addresses: ["10.0.0.6"] } });
    bench.feed(removed("web-2"));
    const fail = () => {
      const tag = bench.requests().at(-1)?.tag ?? "";
      bench.effects = [];
      bench.step({ kind: "failed", tag, effect: "request", code: "timeout", detail: "" });
    };
    for (const pauseMs of [1000, 2000, 4000]) {
      fail();
      bench.wait(pauseMs);
      expect(bench.requests()).toHaveLength(1);
    }
    fail();
    bench.feed(registered("rw", "web-2"));
    bench.wait(200);
    expect(bench.requests()).toHaveLength(1);
    fail();
    // The retry that was scheduled earlier must not fire as well.
    bench.wait(14_000);
    expect(bench.requests()).toEqual([]);
  });
});

describe("the gateway withholds policy", () => {
  it("from all agents while the control plane is held", () => {
    const bench = withHead();
    const questions = () =>
      bench.all("request").filter(({ subject }) => subject === "rw.internal.plane.held");
    const keepersSay = (reason: string) => {
      bench.wait(2000);
      const payload = toBinary(HeldResponseSchema, create(HeldResponseSchema, { reason }));
      bench.step({ kind: "response", tag: questions().at(-1)?.tag ?? "", payload });
    };
    keepersSay("a record names commit 9");
    bench.hello();
    expect(bench.pushes()).toEqual([]);
    expect(bench.last("web-1", "helloAck").body.value).toMatchObject({ state: "HELD" });
    expect(bench.status().detail).toContain("a record names commit 9");
    const before = questions().length;
    bench.wait(4000);
    expect(questions()).toHaveLength(before + 2);
    const tag = questions().at(-1)?.tag ?? "";
    bench.step({ kind: "failed", tag, effect: "request", code: "timeout", detail: "" });
    expect(bench.pushes()).toEqual([]);
    keepersSay("");
    expect(bench.pushes()).toHaveLength(1);
  });

  it("that was rendered from a commit missing from CONFIG", () => {
    const bench = withHead();
    bench.feed(batch("rw", { inputs: { ...inputsAt(1), commitId: fromHex("ab") } }));
    bench.hello();
    expect(bench.pushes()).toEqual([]);
    expect(bench.status().detail).toContain("has not yet read");
  });

  it("until its CONFIG reader has caught up", () => {
    const bench = withHead();
    bench.feed(batch("rw", { inputs: inputsAt(2) }));
    bench.hello();
    expect(bench.pushes()).toEqual([]);
    bench.feed(commit("rw", 2));
    expect(bench.pushes()).toHaveLength(1);
  });

  it("from an agent that reports a commit missing from CONFIG", () => {
    const bench = withHead();
    bench.hello("web-1", { ...claim(B, 1), inputs: { ...inputsAt(1), commitId: fromHex("ab") } });
    expect(bench.state()).toBe(AgentState.HELD);
    expect(bench.pushes()).toEqual([]);
  });

  it("from an agent whose inputs are newer than the log's", () => {
    const bench = withHead();
    bench.feed(commit("rw", 2));
    bench.hello("web-1", { ...claim(B, 1), inputs: inputsAt(2) });
    expect(bench.state()).toBe(AgentState.HELD);
    bench.feed(batch("rw", { inputs: inputsAt(2) }));
    expect(bench.all("read-last").some(({ stream }) => stream === "VERSIONS")).toBe(true);
  });

  it.each([
    ["another life of the stream", 7000n, true],
    ["this one", 60_500n, false],
  ])(
    "from an agent only if its REGISTRY is another incarnation (here: %s)",
    (_what, registryTimeUnixMs, held) => {
      const bench = withHead();
      bench.feed(batch("rw", { inputs: inputsAt(1, 40) }));
      const owner = { subject: bench.names.registryOwner(0), sequence: 24, timeUnixMs: 60_000 };
      bench.record("REGISTRY", owner);
      bench.hello("web-1", { ...claim(A, 1), inputs: { ...inputsAt(1, 30), registryTimeUnixMs } });
      const { state, detail } = bench.status();
      expect(state === AgentState.HELD).toBe(held);
      expect(detail.includes("agent has revision 30 of another REGISTRY")).toBe(held);
    },
  );

  it.each([
    ["has it, although the clock was set back", { sequence: 28, id: 7 }, false],
    ["has another one there", { sequence: 28, id: 8 }, true],
    ["grows past it", undefined, true],
  ])("from an agent until REGISTRY shows its takeover (here: it %s)", (_what, shown, isHeld) => {
    const bench = withHead();
    const takeOver = (partition: number, sequence: number, id: number, timeUnixMs: number) => {
      const value = create(PartitionOwnerSchema, { takeoverIds: [id] });
      const subject = bench.names.registryOwner(partition);
      const payload = toBinary(PartitionOwnerSchema, value);
      bench.record("REGISTRY", { subject, sequence, timeUnixMs, payload });
    };
    const register = (sequence: number) => {
      const subject = bench.names.registryWorkload(partitionOf("other"), "other");
      bench.record("REGISTRY", { subject, sequence });
    };
    for (let sequence = 2; sequence <= 26; sequence += 1) register(sequence);
    takeOver(0, 27, 1, 5000);
    bench.feed(batch("rw", { inputs: inputsAt(1, 40) }));
    const registryTakeover = create(TakeoverSchema, { partition: 1, revision: 28n, id: 7 });
    const inputs = { ...inputsAt(1, 30), registryTimeUnixMs: 7000n, registryTakeover };
    bench.hello("web-1", { ...claim(A, 1), inputs });
    expect(bench.status().detail).toContain("has not yet read the registry that the agent's");
    if (shown === undefined) register(28);
    else takeOver(1, shown.sequence, shown.id, isHeld ? 6000 : 300_000);
    expect(bench.state()).toBe(isHeld ? AgentState.HELD : AgentState.SYNCED);
  });

  it("from an agent that claims a version far above the head", () => {
    const bench = withHead();
    bench.hello("web-1", claim(A, 2 ** 20 + 2));
    expect(bench.state()).toBe(AgentState.HELD);
  });

  it("from an agent that has a policy but is not in the registry", () => {
    const bench = withHead();
    bench.hello("web-9", claim(A, 1));
    expect(bench.state("web-9")).toBe(AgentState.UNKNOWN);
    bench.feed(registered("rw", "web-9"));
    expect(bench.state("web-9")).toBe(AgentState.PENDING);
  });

  it("from the agent of a removed workload", () => {
    const bench = synced();
    bench.feed(batch("rw", { tombstones: [{ workload: "web-1", version: 1n }] }));
    expect(bench.state()).toBe(AgentState.REMOVED);
    expect(bench.pushes()).toHaveLength(1);
    step(bench, 1, 2, [empty(), B]);
    expect(bench.push().headVersion).toBe(2n);
  });
});

describe("an agent's version claim that contradicts the log", () => {
  const answer = (bench: Bench, sequence: number) =>
    bench.step({
      kind: "read",
      tag: bench.all("read-last").findLast(({ stream }) => stream === "VERSIONS")?.tag ?? "",
      record: { subject: "", sequence, payload: new Uint8Array(), headers: {}, timeUnixMs: 0 },
    });

  it("is sent to the version keeper once the reader has caught up with the stream leader", () => {
    const bench = withHead();
    store(bench, B);
    bench.hello("web-1", claim(B, 1));
    expect(bench.requests()).toEqual([]);
    answer(bench, 2);
    const [request] = bench.requests();
    expect(fromBinary(ClaimRequestSchema, request?.payload ?? new Uint8Array())).toMatchObject({
      workload: "web-1",
      version: 1n,
    });
    const tag = request?.tag ?? "";
    const payload = toBinary(ClaimResponseSchema, create(ClaimResponseSchema, { moved: true }));
    bench.step({ kind: "response", tag, payload });
    bench.feed(advance("rw", "web-1", { version: 1, policy: A }, { version: 2, policy: A }));
    expect(bench.push().headVersion).toBe(2n);
  });

  it("is not escalated when the reader was only lagging", () => {
    const bench = withHead();
    bench.hello("web-1", claim(B, 2));
    answer(bench, 3);
    expect(bench.requests()).toEqual([]);
    step(bench, 1, 2, [A, B]);
    expect(bench.state()).toBe(AgentState.SYNCED);
    expect(bench.pushes()).toEqual([]);
  });
});
