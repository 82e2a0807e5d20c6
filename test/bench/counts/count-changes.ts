import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { document } from "../../support/chaos/estate.ts";
import type { Operator } from "../../support/plane/operator.ts";
import type { Change, Ring } from "../peer/estate.ts";
import type { CountingHosts } from "./counting-host.ts";
import { Tally } from "./tally.ts";

/** How long counting goes on after the last push. STATUS is written within this time. */
const SETTLE_MS = 1500;

/** The operations that change a fleet. */
export type FleetOperator = Pick<Operator, "commit" | "report" | "reportAll">;

/** A control plane with counting hosts, in virtual time or on a real server. */
export interface CountedFleet extends AsyncDisposable {
  readonly operator: FleetOperator;
  readonly hosts: CountingHosts;
  /** Starts a host's agent. */
  connect(host: string): Promise<void>;
  /** Lets the fleet run until `holds` returns true. Rejects if that takes very long. */
  until(what: string, holds: () => boolean): Promise<void>;
  /** Lets the fleet run for a time. */
  run(forMs: number): Promise<void>;
  /** Adds the records that were stored since the last call. */
  addRecords(tally: Tally): Promise<void>;
}

/**
 * Builds the fleet of `ring`, and makes each of its changes once. Returns the counts by change.
 * `start` is given a temporary directory for the hosts.
 */
export async function countChanges(
  ring: Ring,
  start: (directory: string) => Promise<CountedFleet>,
): Promise<ReadonlyMap<string, Tally>> {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-counts-"));
  try {
    await using fleet = await start(directory);
    await count(fleet, "the first policies", ring.workloads().length, () => populate(fleet, ring));
    const tallies = new Map<string, Tally>();
    for (const [name, { affected, make }] of changesOf(ring)) {
      // The cast is safe: a change only commits or reports.
      const change = () => make(fleet.operator as Operator, 0);
      tallies.set(name, await count(fleet, name, affected, change));
    }
    return tallies;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** The changes of the benchmark, and one more: `all` only changes a rule, and `added` adds one. */
function changesOf(ring: Ring): ReadonlyMap<string, Change> {
  const entries = [{ protocol: "tcp", ports: ["9300"] }];
  const rules = [{ name: "in", peers: [{ cidr: "10.251.0.0/16" }], entries }];
  const ruleset = document("ruleset", "added", {
    kind: "Ruleset",
    scope: { fleet: ["all"] },
    rules,
  });
  const added: Change = {
    affected: ring.workloads().length,
    make: (operator) => operator.commit([ruleset], "a new rule"),
  };
  return new Map([...ring.changes(), ["added", added]]);
}

async function populate(fleet: CountedFleet, ring: Ring): Promise<void> {
  await fleet.operator.commit(ring.tree(), "the tree");
  await fleet.operator.reportAll(ring.hosts());
  await fleet.operator.reportAll(ring.workloads());
  await fleet.run(2 * SETTLE_MS);
  for (const { id } of ring.hosts()) await fleet.connect(id);
}

async function count(
  fleet: CountedFleet,
  name: string,
  guests: number,
  change: () => Promise<void>,
): Promise<Tally> {
  const tally = new Tally();
  fleet.hosts.tally = tally;
  await change();
  await fleet.until(`the delivery of ${name}`, () => tally.guests >= guests);
  await fleet.run(SETTLE_MS);
  await fleet.hosts.idle();
  fleet.hosts.tally = new Tally();
  await fleet.addRecords(tally);
  return tally;
}
