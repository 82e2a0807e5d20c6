import { FAULTS, type Fault } from "./faults.ts";
import type { Target } from "./guarded-estate.ts";
import type { Seen } from "./packet-watch.ts";

/** The result of one fault. */
export interface Row {
  readonly fault: Fault;
  /** Whether the tightened policy took effect during the fault or only after it ended. */
  readonly closes: "meanwhile" | "afterwards";
  readonly seen: ReadonlyMap<Target, Seen>;
}

/** Generates this folder's README. Faults that were not run keep their row from `former`. */
export function faultsPage(rows: readonly Row[], former: string): string {
  const kept = former.split("\n");
  const lines = FAULTS.map((fault) => {
    const row = rows.find((each) => each.fault === fault);
    return row === undefined ? kept.find((each) => each.startsWith(nameOf(fault))) : line(row);
  });
  return [
    "# Packets during faults",
    "",
    "The guest here is routed and listed in a guests file. [The manual](../../../docs/operations/faults.md) sums up these results, so keep it in step.",
    "",
    "`npm run generate faults` writes this table. It injects each fault into real services and agents, with nftables in network namespaces.",
    "Meanwhile a commit tightens the policy of one host and its guest, loosens that of a second host, and leaves a third alone.",
    "*Closed* means that no connection got through that both the old and the new rules deny. Where the commit applies *afterwards*,",
    "the wider policy stays in force until the fault ends.",
    "",
    "| what fails | enforced hosts | enforced guest | the commit applies |",
    "|---|---|---|---|",
    ...lines.filter((each) => each !== undefined),
    "",
  ].join("\n");
}

function line({ fault, seen, closes }: Row): string {
  const cell = (...targets: readonly Target[]): string =>
    targets.some((target) => (seen.get(target)?.opened ?? 0) > 0) ? "**open**" : "closed";
  const cells = [cell("enforced", "tightening", "loosening"), cell("guest"), closes];
  return `${nameOf(fault)}${cells.join(" | ")} |`;
}

function nameOf({ part, what }: Fault): string {
  return `| ${part}: ${what} | `;
}
