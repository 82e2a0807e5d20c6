import { create, toBinary } from "@bufbuild/protobuf";
import { flowsUntilS, StatusView } from "@ringwall/streams";
import { AgentState, StatusPageSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { PAGE_SIZE } from "../limits.ts";
import {
  commitChange,
  GUESTS_PER_HOST,
  guestRows,
  guestsOf,
  reportFlows,
  syncedFleet,
} from "../testing/synced-fleet.ts";
import { recordWork } from "../testing/work-log.ts";

describe.each([2, 20])("two gateways with %i hosts", (hosts) => {
  const guests = hosts * GUESTS_PER_HOST;

  it("evaluate, index and write no guest in an idle minute, and still show each as alive", () => {
    const pair = syncedFleet(hosts);
    const work = recordWork();
    reportFlows(pair, 160n);
    pair.run(60);
    expect(work.evaluated().filter(({ isGuest }) => isGuest)).toEqual([]);
    expect(work.derived().filter((id) => id.includes("pod"))).toEqual([]);
    expect(guestRows(pair.written).length).toBe(0);
    pair.both(({ bench }) => {
      expect(bench.list({ states: [AgentState.SYNCED], limit: 1000 }).workloads.length).toBe(
        guests,
      );
      expect(bench.status("n0-pod-0").flowsUntilUnixS).toBe(160n);
      expect(bench.status("n0-pod-0").seenUnixMs).toBe(bench.status("n0").seenUnixMs);
    });
  });

  it("write only the marks of a narrow change", () => {
    const pair = syncedFleet(hosts);
    commitChange(pair, ["n0-pod-3", "n1-pod-7"]);
    pair.settle();
    pair.run(2);
    expect(guestRows(pair.written)).toEqual([]);
    expect(pair.written.reduce((sum, { payload }) => sum + payload.length, 0)).toBeLessThan(512);
    pair.both(({ bench }) => expect(bench.convergence(2n)).toMatchObject({ agents: 2, acked: 2 }));
  });

  it("answer `status` and `--wait` without looking at unaffected workloads", () => {
    const pair = syncedFleet(hosts);
    commitChange(pair, ["n0-pod-3", "n1-pod-7"]);
    pair.settle();
    pair.run(2);
    const work = recordWork();
    pair.both(({ bench }) => {
      work.clear();
      expect(bench.list({ limit: 1 }).counts[0]).toMatchObject({ workloads: guests });
      expect(bench.list({ states: [AgentState.DEGRADED] }).workloads).toEqual([]);
      expect(bench.convergence().acked).toBe(guests);
      for (let poll = 0; poll < 5; poll += 1) bench.convergence(2n);
      expect(work.derived().sort()).toEqual(["n0-pod-3", "n1-pod-7"]);
    });
  });
});

describe("the guest log", () => {
  it("stays bounded under churn, and a reader that misses all deletions sees no removed guest", () => {
    const pair = syncedFleet();
    const first = [...pair.stored.values()];
    pair.both((scene) => scene.deregister("n0-pod-49"));
    pair.settle();
    for (let round = 0; round < 100; round += 1) {
      pair.both((scene) => scene.clear());
      const guests = guestsOf("n0")
        .slice(0, 20)
        .map((workload) => ({ workload, flowsId: BigInt(round + 2) }));
      pair.scenes[0].up({ case: "guestFlows", value: { guests } }, "n0");
      pair.run(0.5);
    }
    expect(guestRows(pair.written).length).toBeLessThan(1.2 * 100 * 20);
    expect(guestRows(pair.stored.values()).length).toBeLessThan(2 * (GUESTS_PER_HOST + PAGE_SIZE));
    const view = new StatusView();
    for (const record of [...first, ...pair.stored.values()]) {
      view.add(record, { wallMs: 0, monotonicMs: 0, random: () => 0 });
      view.applyNext();
    }
    const versions = [0, 48, 49].map((at) => view.get(`n0-pod-${at}`)?.flowsId);
    expect(versions).toEqual([101, 1, undefined]);
  });

  it("sets no timer but that of its check while nothing changes", () => {
    const pair = syncedFleet();
    const { bench } = pair.scenes[0];
    bench.effects = [];
    pair.run(60);
    // Each refresh of the hosts' page waits for one round.
    expect(bench.all("timer").filter(({ delayMs }) => delayMs === 250).length).toBeLessThan(8);
  });

  it("is written again after the stream was purged", () => {
    const pair = syncedFleet();
    pair.stored.clear();
    pair.run(12);
    expect(guestRows(pair.stored.values()).length).toBe(2 * GUESTS_PER_HOST);
  });

  it("replaces the log of an earlier run under the same name, whose clock was ahead", () => {
    const pair = syncedFleet();
    const { names, wallMs } = pair.scenes[0].bench;
    const position = wallMs + 3_600_000;
    const workloads = [{ workload: "left-over", host: "n0" }];
    const page = create(StatusPageSchema, {
      gateway: "gw1",
      workloads,
      logStart: BigInt(position),
    });
    pair.store(names.guestStatus("gw1", position), toBinary(StatusPageSchema, page));
    pair.run(2);
    expect(pair.readStatus().get("left-over")).toBeUndefined();
    expect(pair.scenes[1].bench.state("n0-pod-0")).toBe(AgentState.SYNCED);
  });

  it("does not keep the guests of a gateway alive that has stopped writing", () => {
    const pair = syncedFleet();
    pair.outcome = (subject) => (subject.includes(".gw1.") ? "lost" : "stored");
    pair.run(45);
    const offline = pair.scenes[1].bench.list({ states: [AgentState.OFFLINE] }).workloads;
    expect(offline.map(({ workload }) => workload)).toEqual(guestsOf("n0").sort());
  });

  it("of a dead gateway is deleted where other gateways serve its guests, or they are gone", () => {
    const pair = syncedFleet();
    pair.both((scene) => scene.admit("stranded", { host: "n9" }));
    const subjects = [
      ["n0-pod-0", "n1-pod-0", "removed"],
      ["n0-pod-1", "stranded"],
    ].map((ids, at) => {
      const subject = pair.scenes[0].bench.names.guestStatus("dead", at + 1);
      const page = {
        gateway: "dead",
        workloads: ids.map((workload) => ({ workload, host: "n9" })),
      };
      pair.store(subject, toBinary(StatusPageSchema, create(StatusPageSchema, page)));
      return subject;
    });
    pair.run(610);
    expect(subjects.map((subject) => pair.stored.has(subject))).toEqual([false, true]);
    expect(guestRows(pair.stored.values()).length).toBe(2 * GUESTS_PER_HOST + 2);
  });

  it("does not let a guest that was not enforced converge when its host's agent stops", () => {
    const pair = syncedFleet();
    pair.scenes[0].ack({ problem: "no hook" }, "n0");
    pair.scenes[0].up({ case: "farewell", value: {} }, "n0");
    pair.hosts.delete("n0");
    pair.run(2);
    pair.both(({ bench }) => expect(bench.convergence().acked).toBe(GUESTS_PER_HOST));
  });

  it("shows an idle guest as synced again once another host that lists it has fallen silent", () => {
    const pair = syncedFleet();
    const addresses = "10.9.0.1";
    pair.both((scene) => scene.admit("n0-pod-0", { host: "n0", addresses }));
    pair.settle();
    pair.scenes[1].up({ case: "inventory", value: { addresses: [addresses] } }, "n1", "n0-pod-0");
    pair.run(3);
    pair.both(({ bench }) => expect(bench.state("n0-pod-0")).toBe(AgentState.DEGRADED));
    pair.outcome = (subject) => (subject.includes(".gw2.") ? "lost" : "stored");
    pair.run(55);
    pair.both(({ bench }) => expect(bench.state("n0-pod-0")).toBe(AgentState.SYNCED));
  });

  it("never advances the watermark of a guest whose new flows it lacks, or that was not reported", () => {
    const pair = syncedFleet();
    const watermarks = () =>
      [0, 1, 2]
        .map((at) => pair.readStatus().get(`n0-pod-${at}`))
        .map((row) => row && `${row.flowsId} until ${flowsUntilS(row)}`);
    pair.outcome = (subject) => (/\.g\d+$/.test(subject) ? "lost" : "stored");
    reportFlows(pair, 160n, { "n0-pod-0": 2n, "n0-pod-1": 0n });
    pair.run(25);
    expect(watermarks()).toEqual(["1 until 100", "1 until 100", "1 until 100"]);
    pair.outcome = () => "stored";
    pair.run(12);
    expect(watermarks()).toEqual(["2 until 160", "1 until 100", "1 until 160"]);
    reportFlows(pair, 50n);
    pair.run(12);
    expect(watermarks()).toEqual(["1 until 50", "1 until 50", "1 until 50"]);
  });
});
