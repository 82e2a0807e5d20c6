/**
 * Counts what changes cost: messages, stored records, synced writes, bytes, compiled tables and nft
 * transactions. The services run in virtual time, so every run prints the same tables.
 * test/model/simulation/change-counts.test.ts holds the limits.
 *
 * COUNTS_PODS sets the size of the fleet with wide rules, a multiple of 400 (default 2000).
 * With COUNTS_NATS=1, the changes of `npm run bench peer` run on a real nats-server. Only then do
 * several records share one synced write.
 */
import { countChanges } from "../support/counts/count-changes.ts";
import { hostEstate } from "../support/counts/host-estate.ts";
import { peerEstate, wideEstate } from "../support/counts/ring-estates.ts";
import { routeEstate } from "../support/counts/route-estate.ts";
import { simulateFleet } from "../support/counts/simulated-fleet.ts";
import { COUNTED_STREAMS, type HostCounts, type Tally } from "../support/counts/tally.ts";
import { startNatsFleet } from "./counts/nats-fleet.ts";

const LABEL_WIDTH = 26;
const COLUMN_WIDTH = 12;

const HOST_ROWS: readonly (readonly [string, keyof HostCounts])[] = [
  ["messages received", "down"],
  ["messages sent", "up"],
  ["bytes of messages", "bytes"],
  ["nft transactions", "nftTransactions"],
  ["tables compiled", "tablesCompiled"],
  ["fsyncs", "fsyncs"],
  ["bytes written", "bytesWritten"],
];

/** Prints a table for each fleet. */
export async function bench(): Promise<void> {
  const start = process.env.COUNTS_NATS === "1" ? startNatsFleet : simulateFleet;
  const pods = Number(process.env.COUNTS_PODS ?? 2000);
  if (pods <= 0 || pods % 400 !== 0) throw new Error("COUNTS_PODS must be a multiple of 400");
  print("10 hosts with 100 guests each", await countChanges(peerEstate(1000), start));
  print(
    `A new address for one of ${pods} pods`,
    await countChanges(wideEstate(pods), simulateFleet),
  );
  for (const source of ["rulesets", "NetworkPolicies"] as const) {
    const columns = new Map<string, Tally>();
    for (const size of [100, 400]) {
      const tallies = await countChanges(hostEstate(size, source), simulateFleet);
      for (const [name, tally] of tallies) columns.set(`${name} of ${size}`, tally);
    }
    print(`A new peer for a host's guests, under ${source}`, columns);
  }
  const routed = new Map<string, Tally>();
  for (const [name, hasRoute] of [
    ["a route", true],
    ["no route", false],
  ] as const) {
    for (const tally of (await countChanges(routeEstate(hasRoute), simulateFleet)).values())
      routed.set(name, tally);
  }
  print("An endpoint leaves a Service that 2 of 10 nodes call", routed);
}

/** Prints a table with one column for each change. */
function print(title: string, tallies: ReadonlyMap<string, Tally>): void {
  const all = [...tallies.values()];
  const row = (label: string, value: (tally: Tally) => number) => line(label, all.map(value));
  const written = COUNTED_STREAMS.filter((name) => all.some(({ streams }) => streams.has(name)));
  const lines = [
    title,
    line("", [...tallies.keys()]),
    row("guests with a new policy", (tally) => tally.guests),
    row("hosts with any work", (tally) => tally.hosts.size),
    row("bytes of all messages", (tally) => tally.totalOfHosts("bytes")),
    "per host (highest)",
    ...HOST_ROWS.map(([label, field]) =>
      row(`  ${label}`, (tally) => tally.highest((host) => host[field])),
    ),
    "streams",
    ...written.map((name) =>
      row(`  records in ${name}`, ({ streams }) => streams.get(name)?.records ?? 0),
    ),
    row("  bytes in STATUS", statusBytes),
    row("  bytes in other streams", (tally) => tally.total("bytes") - statusBytes(tally)),
    row("  synced writes", (tally) => tally.total("syncedWrites")),
  ];
  process.stdout.write(`${lines.join("\n")}\n\n`);
}

function statusBytes({ streams }: Tally): number {
  return streams.get("STATUS")?.bytes ?? 0;
}

function line(label: string, cells: readonly (string | number)[]): string {
  const columns = cells.map((cell) => String(cell).padStart(COLUMN_WIDTH));
  return label.padEnd(LABEL_WIDTH) + columns.join("");
}
