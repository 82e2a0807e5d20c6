/** All five tables of a Kubernetes node, on the node of a guest lab. */
import { fullScript } from "@ringwall/nftables";
import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { GUEST_FLOW_LAYOUT } from "../../../packages/host/flow-recorder/src/guests/guest-layout.ts";
import { INBOUND_LAYOUT_ON_NODE } from "../../../packages/host/flow-recorder/src/tables/inbound-layout.ts";
import { outboundTableLayout } from "../../../packages/host/flow-recorder/src/tables/outbound-layout.ts";
import { buildTable } from "../../../packages/host/flow-recorder/src/tables/recording-layout.ts";
import type { TableOptions } from "../../../packages/host/guest-tables/src/table/compile-table.ts";
import { compileRuleset } from "../../../packages/host/host-table/src/table/compile.ts";
import { type GuestRules, type Machines, NETWORKS } from "./guest-lab.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "./ordered-policies.ts";
import { enforced } from "./policies.ts";
import { guestTable } from "./table-layouts.ts";

type Allowed = readonly [
  direction: "in" | "out",
  port: number,
  peers: readonly string[],
  interfaces?: string[],
];

/** Returns an enforced policy that allows these TCP and UDP ports, and nothing else in either direction. */
export function allowingOnly(...allowed: readonly Allowed[]): Canonical<WorkloadPolicy> {
  const rules = allowed.flatMap(([direction, port, peers, interfaces = []]) =>
    ["tcp", "udp"].map(
      (name): OrderedText => [
        direction,
        "admin",
        "allow",
        `${name}/${port}`,
        peers,
        { interfaces },
      ],
    ),
  );
  return withOrdered(enforced([]), [...rules, ["out", "ordinary", "deny", "any", EVERYBODY]]);
}

/** Loads the policies of the node and of its guests, and empty flow tables. */
export async function loadNode(
  lab: Machines,
  node: Canonical<WorkloadPolicy>,
  guests: GuestRules,
  ipvs?: TableOptions["ipvs"],
): Promise<void> {
  const flows = [INBOUND_LAYOUT_ON_NODE, outboundTableLayout([], true), GUEST_FLOW_LAYOUT];
  const tables = [
    compileRuleset(node, { hasGuests: true, isNode: true, logPerSecond: 0 }),
    guestTable(guests, { uplinks: ["eth0"], guestBridges: ["cni0"], ipvs, logPerSecond: 0 }),
    ...flows.map((layout) => buildTable(layout, [], NETWORKS)),
  ];
  for (const table of tables) await lab.nft("node", fullScript(table));
}

/** Returns the distinct ports that a flow table has recorded. `?` in `set` stands for each family. */
export async function recordedPorts(lab: Machines, table: string, set: string): Promise<number[]> {
  const commands = ["4", "6"].map((id) => `nft -n list set inet ${table} ${set.replace("?", id)}`);
  const keys = (await lab.sh("node", ...commands)).matchAll(/ \. (?:6|17) \. (\d+)/g);
  return [...new Set(Array.from(keys, ([, port]) => Number(port)))].sort((a, b) => a - b);
}
