/**
 * Counts what each change of `pnpm bench peer` costs on 10 hosts with 100 guests each: messages,
 * stored records, synced writes, bytes and nft transactions. The services run in virtual time, so
 * every run prints the same table. test/model/simulation/change-counts.test.ts holds the limits.
 *
 * With COUNTS_NATS=1, the services run as processes on a real nats-server. Only then do several
 * records share one synced write.
 */
import { countChanges } from "./counts/count-changes.ts";
import { startNatsFleet } from "./counts/nats-fleet.ts";
import { SimulatedFleet } from "./counts/simulated-fleet.ts";
import { COUNTED_STREAMS, type HostCounts, type Tally } from "./counts/tally.ts";
import { Ring } from "./peer/estate.ts";

const LABEL_WIDTH = 26;
const COLUMN_WIDTH = 9;

const HOST_ROWS: readonly (readonly [string, keyof HostCounts])[] = [
  ["messages received", "down"],
  ["messages sent", "up"],
  ["bytes of messages", "bytes"],
  ["nft transactions", "nftTransactions"],
  ["fsyncs", "fsyncs"],
];

/** Prints a table with one column for each change. */
export async function bench(): Promise<void> {
  const simulate = async (directory: string) => new SimulatedFleet(directory);
  const start = process.env.COUNTS_NATS === "1" ? startNatsFleet : simulate;
  const tallies = await countChanges(new Ring(1000, 10), start);
  const all = [...tallies.values()];
  const row = (label: string, value: (tally: Tally) => number) => line(label, all.map(value));
  const written = COUNTED_STREAMS.filter((name) => all.some(({ streams }) => streams.has(name)));
  const lines = [
    line("", [...tallies.keys()]),
    row("guests with a new policy", (tally) => tally.guests),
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
  process.stdout.write(`${lines.join("\n")}\n`);
}

function statusBytes({ streams }: Tally): number {
  return streams.get("STATUS")?.bytes ?? 0;
}

function line(label: string, cells: readonly (string | number)[]): string {
  const columns = cells.map((cell) => String(cell).padStart(COLUMN_WIDTH));
  return label.padEnd(LABEL_WIDTH) + columns.join("");
}
