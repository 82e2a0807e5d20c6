// Holds the cost of changes, from the operator's request to the hosts' disks. Everything runs in
// virtual time, so the counts do not depend on the machine. `npm run bench counts` prints them.
import { fromBinary } from "@bufbuild/protobuf";
import { WIDE_SETS_ID } from "@ringwall/rendered";
import { type ConvergenceResponse, ConvergenceResponseSchema } from "@ringwall/wire";
import { beforeAll, describe, expect, it } from "vitest";
import { countChanges } from "../../support/counts/count-changes.ts";
import type { CountedChange } from "../../support/counts/counted-estate.ts";
import { followedEstate } from "../../support/counts/followed-estate.ts";
import { hostEstate } from "../../support/counts/host-estate.ts";
import { peerEstate, wideEstate } from "../../support/counts/ring-estates.ts";
import { routeEstate } from "../../support/counts/route-estate.ts";
import { SimulatedFleet, simulateFleet } from "../../support/counts/simulated-fleet.ts";
import type { Tally } from "../../support/counts/tally.ts";
import { rule, ruleset } from "../../support/ring.ts";

const HOSTS = 10;
const KIB = 1024;
/** The journal is synced once. */
const FSYNCS_PER_PUSH = 1;
/** A page of marks, one with the guests that came or left, and a refresh of the hosts. */
const STATUS_RECORDS = 3;

const COMMIT = { BLOBS: 1, CONFIG: 1 };
const REPORT = { REGISTRY: 1 };
const LOGS = { RENDERED: 1, VERSIONS: 1 };

/**
 * The limits of each change. It writes one record to RENDERED and one to VERSIONS, and one
 * CONTENT record for each new body or set. Bytes have about 25% headroom.
 */
const LIMITS = [
  {
    change: "peer20",
    guests: 20,
    host: { nftTransactions: 1, tablesCompiled: 0, bytes: KIB / 2 },
    records: { ...REPORT, CONTENT: 2, ...LOGS },
    stored: { syncedWrites: 3, bytes: 12 * KIB },
  },
  {
    change: "peer1000",
    guests: 1000,
    host: { nftTransactions: 1, tablesCompiled: 0, bytes: KIB / 2 },
    // A wide set: only the list of such sets gets a version.
    records: { ...REPORT, CONTENT: 2, ...LOGS },
    stored: { syncedWrites: 3, bytes: 3 * KIB },
  },
  {
    change: "move",
    guests: 81,
    // The guest switches chains and changes two sets, but no packet can meet two of these changes.
    host: { nftTransactions: 1, tablesCompiled: 1, bytes: KIB },
    records: { ...REPORT, CONTENT: 6, ...LOGS },
    stored: { syncedWrites: 3, bytes: 30 * KIB },
  },
  {
    change: "all",
    guests: 1000,
    host: { nftTransactions: 1, tablesCompiled: 0, bytes: KIB },
    records: { ...COMMIT, CONTENT: 50, ...LOGS },
    stored: { syncedWrites: 4, bytes: 180 * KIB },
  },
  {
    change: "added",
    guests: 1000,
    // Every guest gets new chains: they are declared, switched to, and the old ones are deleted.
    host: { nftTransactions: 3, tablesCompiled: 1, bytes: 34 * KIB },
    records: { ...COMMIT, CONTENT: 51, ...LOGS },
    stored: { syncedWrites: 4, bytes: 180 * KIB },
  },
];

let tallies: ReadonlyMap<string, Tally>;

beforeAll(async () => {
  tallies = await countChanges(peerEstate(100 * HOSTS), simulateFleet);
}, 600_000);

function tallyOf(change: string): Tally {
  return tallies.get(change) ?? expect.fail(`there is no change ${change}`);
}

/** Returns the number of records in each stream that is kept on disk. */
function recordsOf({ streams }: Tally): Record<string, number> {
  const onDisk = [...streams].filter(([stream]) => stream !== "STATUS");
  return Object.fromEntries(onDisk.map(([stream, { records }]) => [stream, records]));
}

describe.each(LIMITS)("the change $change", ({ change, guests, host, records, stored }) => {
  it("costs each host one push, one acknowledgement and one update of its store", () => {
    const tally = tallyOf(change);
    expect(tally.guests).toBe(guests);
    expect(tally.hosts.size).toBe(HOSTS);
    for (const counts of tally.hosts.values()) {
      expect(counts).toMatchObject({ down: 1, up: 1, fsyncs: FSYNCS_PER_PUSH });
      expect(counts.bytes).toBeLessThanOrEqual(host.bytes);
    }
  });

  it("stays within its number of nft transactions and compiled tables", () => {
    expect(tallyOf(change).highest((counts) => counts.tablesCompiled)).toBe(host.tablesCompiled);
    expect(tallyOf(change).highest((counts) => counts.nftTransactions)).toBe(host.nftTransactions);
  });

  it("stores one batch, and each new object once", () => {
    const tally = tallyOf(change);
    const status = tally.streams.get("STATUS");
    expect(recordsOf(tally)).toEqual(records);
    expect(status?.records).toBeLessThanOrEqual(STATUS_RECORDS);
    expect(tally.total("syncedWrites")).toBeLessThanOrEqual(stored.syncedWrites);
    expect(tally.total("bytes") - (status?.bytes ?? 0)).toBeLessThanOrEqual(stored.bytes);
  });
});

it("a commit that changes no policy reaches no host, and adds one record to each log", () => {
  const tally = tallyOf("noop");
  expect([...tally.hosts]).toEqual([]);
  expect(recordsOf(tally)).toEqual({ ...COMMIT, ...LOGS });
  expect(tally.total("syncedWrites")).toBe(4);
});

describe.each([
  { size: 100, source: "rulesets" },
  { size: 400, source: "rulesets" },
  { size: 100, source: "NetworkPolicies" },
  { size: 400, source: "NetworkPolicies" },
] as const)("on a host with $size guests under $source", ({ size, source }) => {
  let changes: ReadonlyMap<string, Tally>;
  beforeAll(async () => {
    changes = await countChanges(hostEstate(size, source), simulateFleet);
  }, 600_000);

  it("one peer for two guests costs one fsync, under 2 KB written and no compiled table", () => {
    const [counts] = changes.get("two")?.hosts.values() ?? [];
    expect(counts).toMatchObject({ guests: 2, fsyncs: 1, tablesCompiled: 0, nftTransactions: 1 });
    expect(counts?.bytesWritten).toBeGreaterThan(0);
    expect(counts?.bytesWritten).toBeLessThan(2000);
  });

  it("one peer for all guests sends under 1 KB", () => {
    const [counts] = changes.get("all")?.hosts.values() ?? [];
    expect(counts).toMatchObject({ guests: size, down: 1, tablesCompiled: 0, nftTransactions: 1 });
    expect(counts?.bytes).toBeLessThan(1000);
  });
});

it("a pod's new address sends each host about 1 KB, however wide the rules that admit it", async () => {
  const changes = await countChanges(wideEstate(400), simulateFleet);
  expect([...changes.values()].map(({ guests }) => guests)).toEqual([41, 61, 101, 401]);
  for (const [name, tally] of changes)
    expect(
      tally.highest(({ bytes }) => bytes),
      name,
    ).toBeLessThan(1.25 * KIB);
}, 600_000);

describe("an endpoint that leaves a Service", () => {
  const costs = async (hasRoute: boolean) => {
    const tally = (await countChanges(routeEstate(hasRoute), simulateFleet)).get("endpoint");
    return tally ?? expect.fail("there is no such change");
  };

  it("costs only the nodes that have callers, each one push and one transaction", async () => {
    const { hosts } = await costs(true);
    expect([...hosts.keys()].sort()).toEqual(["host-0", "host-1"]);
    for (const counts of hosts.values())
      expect(counts).toMatchObject({ guests: 10, down: 1, up: 1, fsyncs: 1, nftTransactions: 1 });
  }, 600_000);

  it("costs no node anything in a fleet without routes", async () => {
    const tally = await costs(false);
    expect([...tally.hosts]).toEqual([]);
    expect(tally.streams.has("CONTENT")).toBe(false);
  }, 600_000);
});

describe("with 10,000 pods on 100 nodes", () => {
  const estate = followedEstate(100, 100);
  const nodes = estate.hosts.map(({ id }) => id);
  const admitters = estate.guests.filter(({ labels }) => labels.app === "app-500");
  const moved = estate.guests.filter(({ labels }) => labels.app === "app-501").slice(0, 3);
  let fleet: SimulatedFleet;
  let changes: ReadonlyMap<string, Tally>;
  let convergence: ConvergenceResponse;

  const admission = ruleset("pair", { app: ["app-500"] }, [
    rule("in", [{ workloads: { app: ["app-501"] } }], 443),
  ]);
  const restart: CountedChange = {
    setup: {
      affected: 10,
      async make(operator) {
        // The registrar writes its snapshot once the new fleet is quiet.
        await fleet.run(20_000);
        await operator.commit([admission], "a narrow rule");
      },
    },
    affected: 13,
    async make(operator) {
      fleet.restart();
      await fleet.run(1000);
      await operator.reportAll(moved.map((pod, at) => ({ ...pod, addresses: [`10.9.0.${at}`] })));
      // Each agent notices within this time that its gateway is gone.
      await fleet.run(60_000);
      const answer = fleet.bus.request(fleet.bus.names.api("status.convergence"), new Uint8Array());
      await fleet.until("the status", () => answer.payload !== undefined);
      convergence = fromBinary(ConvergenceResponseSchema, answer.payload);
    },
  };

  beforeAll(async () => {
    const all = new Map(estate.changes).set("restart", restart);
    changes = await countChanges({ ...estate, changes: all }, async (directory) => {
      fleet = new SimulatedFleet(directory, estate);
      return fleet;
    });
  }, 900_000);

  it("a restart during which three pods change stores and pushes only what follows from them", () => {
    const tally = changes.get("restart");
    const reached = [...tally.hosts].filter(([, { guests, fsyncs }]) => guests + fsyncs > 0);
    const concerned = new Set([...admitters, ...moved].map(({ host }) => host));
    expect(convergence).toMatchObject({ converged: true, acked: 10_101 });
    expect(new Set(tally.versions)).toEqual(new Set(admitters.map(({ id }) => id)));
    expect(new Set(reached.map(([host]) => host))).toEqual(concerned);
    expect(tally.guests).toBe(13);
    // The wide sets and their list, and a body and its set for each render.
    expect(tally.streams.get("CONTENT").records).toBeLessThanOrEqual(2 + 3 * 2);
    // The renderer's first batch, and at most one for each of the three.
    for (const log of ["RENDERED", "VERSIONS"])
      expect(tally.streams.get(log).records, log).toBeLessThanOrEqual(1 + 3);
    for (const stream of ["CONTENT", "RENDERED", "VERSIONS"])
      expect(tally.streams.get(stream).bytes, stream).toBeLessThan(2 * KIB);
    // Each partition's owner, and the three.
    expect(tally.streams.get("REGISTRY").records).toBeLessThanOrEqual(64 + 3);
  });

  it("an endpoint of a route for all gives each node a version, and no caller", () => {
    const tally = changes.get("endpoint");
    expect(tally?.versions.toSorted()).toEqual(nodes.toSorted());
    expect(tally?.streams.get("CONTENT")?.records).toBe(2);
    // The endpoint's own node also learns its pod's new address.
    for (const node of nodes.slice(1))
      expect(tally?.host(node)).toMatchObject({ down: 1, up: 1, guests: 0, nftTransactions: 1 });
  });

  it("a peer of every pod gives one version, and costs each node one push", () => {
    const tally = changes.get("peer");
    expect(tally?.versions).toEqual([WIDE_SETS_ID]);
    expect(tally?.streams.get("CONTENT")?.records).toBe(2);
    for (const node of nodes.slice(1))
      expect(tally?.host(node)).toMatchObject({ down: 1, up: 1, guests: 100, nftTransactions: 1 });
  });
});
