import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { CountedChange, CountedEstate, FleetOperator } from "./counted-estate.ts";
import type { CountingHosts } from "./counting-host.ts";
import { Tally } from "./tally.ts";

/** How long counting goes on after the last push. STATUS is written within this time. */
const SETTLE_MS = 1500;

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
 * Builds the fleet of `estate`, and makes each of its changes once. Returns the counts by change.
 * `start` is given a temporary directory for the hosts.
 */
export async function countChanges(
  estate: CountedEstate,
  start: (directory: string, estate: CountedEstate) => Promise<CountedFleet>,
): Promise<ReadonlyMap<string, Tally>> {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-counts-"));
  try {
    await using fleet = await start(directory, estate);
    const affected = estate.guests.length;
    await count(fleet, "the first policies", { affected, make: () => populate(fleet, estate) });
    const tallies = new Map<string, Tally>();
    for (const [name, change] of estate.changes) {
      if (change.setup !== undefined) await count(fleet, `the setup of ${name}`, change.setup);
      tallies.set(name, await count(fleet, name, change));
    }
    return tallies;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function populate(
  fleet: CountedFleet,
  { tree, hosts, guests }: CountedEstate,
): Promise<void> {
  await fleet.operator.commit(tree, "the tree");
  await fleet.operator.reportAll(hosts);
  await fleet.operator.reportAll(guests);
  await fleet.run(2 * SETTLE_MS);
  for (const { id } of hosts) await fleet.connect(id);
}

async function count(
  fleet: CountedFleet,
  name: string,
  { affected, make }: CountedChange,
): Promise<Tally> {
  const tally = new Tally();
  fleet.hosts.tally = tally;
  await make(fleet.operator);
  await fleet.until(`the delivery of ${name}`, () => tally.guests >= affected);
  await fleet.run(SETTLE_MS);
  await fleet.hosts.idle();
  fleet.hosts.tally = new Tally();
  await fleet.addRecords(tally);
  return tally;
}
