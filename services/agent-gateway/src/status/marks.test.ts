import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { inputsOnPage, readStatusPage } from "@ringwall/streams";
import {
  AckStatus,
  AgentState,
  EnforcementMode,
  fromHex,
  toHex,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { Bench } from "../testing/bench.ts";
import type { GatewayPair } from "../testing/gateway-pair.ts";
import { body, commit, epoch, inputsAt } from "../testing/records.ts";
import { A, B } from "../testing/scenes.ts";
import {
  commitChange,
  GUESTS_PER_HOST,
  guestRows,
  guestsOf,
  syncedFleet,
} from "../testing/synced-fleet.ts";
import { watchVersions } from "../testing/version-watch.ts";
import { recordWork } from "../testing/work-log.ts";

const { SYNCED, PENDING } = AgentState;
const C = body("10.7.0.0/16");
/** A guest of the first gateway. The second one knows of it only through STATUS. */
const POD = "n0-pod-0";
const BODIES = new Map(Object.entries({ A, B, C }).map(([name, each]) => [bodyDigest(each), name]));

/** Returns a guest's state, and the version and body that it has acknowledged. */
function shown(bench: Bench, guest = POD): [AgentState, number, string | undefined] {
  const { state, ackedVersion, ackedDigest } = bench.status(guest);
  return [state, Number(ackedVersion), BODIES.get(toHex(ackedDigest))];
}

function loseGuestLog(pair: GatewayPair): void {
  pair.outcome = (subject) => (/\.g\d+$/.test(subject) ? "lost" : "stored");
}

/** Has a gateway forget STATUS and read what is stored, as it does at its start. */
function reread(pair: GatewayPair, bench: Bench): void {
  bench.lost("STATUS", "recreated");
  bench.wait(1000);
  for (const record of pair.stored.values()) bench.record("STATUS", record);
  bench.caughtUp("STATUS", 0);
}

describe("a change for all guests", () => {
  const hosts = ["n0", "n1", "n2", "n3"];
  const guests = hosts.flatMap(guestsOf);

  it("writes no guest's row, and emits one span for each host and one sample for each guest", () => {
    const pair = syncedFleet(hosts.length);
    pair.both((scene) => {
      const { bench } = scene;
      const feed = bench.feed.bind(bench);
      const headers = { traceparent: `00-${"1".repeat(32)}-${"1".repeat(16)}-01` };
      bench.feed = (entry) => feed(entry.stream === "VERSIONS" ? { ...entry, headers } : entry);
      scene.clear();
    });
    commitChange(pair, guests);
    pair.run(1);
    const work = recordWork();
    pair.settle();
    expect(work.evaluated()).toEqual([]);
    pair.run(30);
    expect(guestRows(pair.written)).toEqual([]);
    const spans = pair.scenes.flatMap(({ bench }) => bench.all("span"));
    expect(
      spans.filter(({ name }) => name === "push").map(({ attributes }) => attributes),
    ).toMatchObject(
      ["n0", "n2", "n1", "n3"].map((host) => ({
        "ringwall.workload": host,
        "ringwall.workloads": GUESTS_PER_HOST,
      })),
    );
    const samples = pair.scenes.flatMap(({ bench }) => bench.all("observe"));
    for (const metric of ["ringwall_convergence_seconds", "ringwall_push_ack_seconds"])
      expect(samples.filter(({ name }) => name === metric).length).toBe(guests.length);
  });

  it("looks the same on both gateways before, during and after its delivery", () => {
    const pair = syncedFleet(hosts.length);
    const expectAcked = (acked: number) => {
      pair.run(11);
      const [first, second] = pair.scenes.map(({ bench }) => {
        for (const sequence of [0n, 2n])
          expect(bench.convergence(sequence)).toMatchObject({ agents: guests.length, acked });
        const pending = bench.list({ states: [PENDING], after: "n0", limit: 1000 }).workloads;
        expect(pending.filter(({ host }) => host !== "").length).toBe(guests.length - acked);
        return bench.list({ ids: guests }).workloads.map((row) => ({ ...row, seenUnixMs: 0n }));
      });
      expect(second).toEqual(first);
      const gauges = pair.scenes.map(({ bench }) =>
        bench
          .all("gauge")
          .findLast(
            ({ name, labels }) => name === "ringwall_guests" && labels?.state === "pending",
          ),
      );
      expect(gauges.reduce((sum, gauge) => sum + (gauge?.value ?? 0), 0)).toBe(
        guests.length - acked,
      );
    };
    commitChange(pair, guests);
    expectAcked(0);
    pair.scenes[0].ack({}, "n0");
    expectAcked(GUESTS_PER_HOST);
    pair.settle();
    expectAcked(guests.length);
  });

  it("leaves rows that no older reader takes for synced, and marks with the new inputs", () => {
    const pair = syncedFleet();
    commitChange(pair, guestsOf("n0"));
    pair.settle();
    pair.run(11);
    expect(guestRows(pair.stored.values()).filter(({ state }) => state === SYNCED)).toEqual([]);
    const page = pair.stored.get(pair.scenes[0].bench.names.status("gw1", 0));
    const read = page && readStatusPage(page);
    expect(read && inputsOnPage(read).map(({ configSequence }) => configSequence)).toEqual([2n]);
  });
});

describe("another gateway", () => {
  it("follows a guest that is always one version behind, and reports each acknowledgement once", () => {
    const pair = syncedFleet();
    const [own, other] = pair.scenes;
    const events = watchVersions(other.bench, [POD]);
    const runWatched = () => {
      for (const seconds of [6, 6]) {
        events();
        pair.run(seconds);
      }
    };
    commitChange(pair, [POD]);
    pair.both((scene) => scene.render(C, [POD]));
    expect(shown(other.bench)).toEqual([PENDING, 1, "A"]);
    own.ack({}, "n0");
    runWatched();
    expect(shown(other.bench)).toEqual([PENDING, 2, "B"]);
    expect(other.bench.convergence(2n)).toMatchObject({ agents: 1, acked: 1 });
    own.ack({}, "n0");
    runWatched();
    expect(shown(other.bench)).toEqual([SYNCED, 3, "C"]);
    expect(events().filter(({ ack }) => ack !== "")).toMatchObject([
      { workload: POD, epoch: 1n, toVersion: 2n, ack: "APPLIED" },
      { workload: POD, epoch: 1n, toVersion: 3n, ack: "APPLIED" },
    ]);
    expect(guestRows(pair.written)).toEqual([]);
  });

  it("takes a mark only once it has read the mark's record", () => {
    const pair = syncedFleet();
    const [own, other] = pair.scenes;
    const { wallMs } = own.bench;
    own.render(B, [POD]);
    own.settle("n0");
    pair.run(1);
    expect(shown(other.bench)).toEqual([SYNCED, 1, "A"]);
    other.bench.wallMs = wallMs;
    other.render(B, [POD]);
    expect(shown(other.bench)).toEqual([SYNCED, 2, "B"]);
  });

  it("ignores a mark for another record with the same sequence", () => {
    const pair = syncedFleet();
    const [own, other] = pair.scenes;
    own.render(B, [POD]);
    own.settle("n0");
    pair.run(1);
    other.render(C, [POD]);
    pair.run(12);
    expect(shown(other.bench)).toEqual([PENDING, 1, "A"]);
  });

  it("does not apply a mark to the heads of a new epoch", () => {
    const pair = syncedFleet();
    const [own, other] = pair.scenes;
    const heads = [{ workload: POD, version: 1n, digest: fromHex(bodyDigest(A)) }];
    loseGuestLog(pair);
    pair.both(({ bench, revision }) =>
      bench.feed(epoch("rw", 2n, { inputs: inputsAt(1, revision), heads })),
    );
    pair.run(12);
    expect(other.bench.state(POD)).toBe(PENDING);
    pair.outcome = () => "stored";
    own.settle("n0");
    pair.run(2);
    expect(other.bench.state(POD)).toBe(SYNCED);
  });

  it.each([
    ["refuses its policy", { exceptions: [{ workload: POD, ack: { status: AckStatus.REFUSED } }] }],
    ["has a gap", { gaps: [{ workload: POD, detail: "not filtered" }] }],
  ])("does not count a guest that %s, even if its new row is lost", (_name, ack) => {
    const pair = syncedFleet();
    const [own, other] = pair.scenes;
    loseGuestLog(pair);
    commitChange(pair, guestsOf("n0"));
    own.ack(ack, "n0");
    pair.run(1);
    expect(other.bench.convergence(2n).missing).toMatchObject([{ workload: POD }]);
    expect([shown(other.bench), shown(other.bench, "n0-pod-1")]).toEqual([
      [PENDING, 1, "A"],
      [SYNCED, 2, "B"],
    ]);
  });

  it("does not apply a mark to the row of a guest that has left its host and returned", () => {
    const pair = syncedFleet();
    loseGuestLog(pair);
    for (const host of ["n9", "n0"]) pair.both((scene) => scene.admit(POD, { host }));
    pair.settle();
    commitChange(pair, guestsOf("n0"));
    pair.settle();
    pair.run(12);
    expect(pair.scenes[1].bench.convergence(2n).missing).toMatchObject([{ workload: POD }]);
  });

  it("finds the same versions in what is stored, and names no body that it is unsure of", () => {
    const pair = syncedFleet();
    const { bench } = pair.scenes[1];
    commitChange(pair, guestsOf("n0"));
    pair.settle();
    pair.both((scene) => scene.render(C, [POD]));
    pair.run(12);
    reread(pair, bench);
    expect(shown(bench, "n0-pod-1")).toEqual([SYNCED, 2, "B"]);
    expect(shown(bench)).toEqual([PENDING, 1, undefined]);
  });
});

describe("a guest gets a row", () => {
  it("when its mode changes", () => {
    const pair = syncedFleet();
    const mode = EnforcementMode.VISIBILITY;
    pair.both((scene) => {
      scene.commit = 2;
      scene.bench.feed(commit("rw", 2, "prod", [POD]));
      scene.render(canonical(create(WorkloadPolicySchema, { mode })), [POD]);
    });
    pair.settle();
    pair.run(1);
    expect(pair.scenes[1].bench.status(POD)).toMatchObject({ state: SYNCED, mode });
  });

  it("when its host has not acknowledged its head for a minute", () => {
    const pair = syncedFleet();
    pair.both((scene) => scene.advance(B, [POD], scene.revision, [POD]));
    pair.run(80);
    expect(guestRows(pair.written)).toMatchObject([{ workload: POD, ticket: 0, ackedVersion: 1n }]);
  });

  it("for each version once its gateway has met a record that it cannot read", () => {
    const pair = syncedFleet();
    const payload = Uint8Array.of(0xff);
    pair.both(({ bench }) => bench.feed({ ...epoch("rw", 2n), payload }));
    pair.run(1);
    pair.written = [];
    commitChange(pair, [POD]);
    pair.settle();
    pair.run(1);
    expect(guestRows(pair.written)).toMatchObject([{ workload: POD, state: SYNCED, ticket: 0 }]);
  });
});
