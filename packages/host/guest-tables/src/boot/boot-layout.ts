/**
 * The guests' two tables as they are at boot. They have the names of the agent's own, so the agent
 * replaces each in one transaction, and keeps the bridge ports that the kernel has learned.
 */

import {
  type AddressSet,
  BRIDGE_ESSENTIAL,
  type Chain,
  DIRECTIONS,
  type Direction,
  FAMILIES,
  familyOf,
  regularChain,
  SetElements,
  type Table,
} from "@ringwall/nftables";
import type { GuestTable } from "../guest-backend.ts";
import { boundRules, compilePortTable } from "../ports/port-table.ts";
import type { Bindings } from "../table/bindings.ts";
import { compileTable, type TableOptions } from "../table/compile-table.ts";
import { GUEST_FIELD } from "../table/fixed-chains.ts";
import { MARKED_GROUP_FRAME } from "../table/marks.ts";
import { allClosedNetworks } from "../table/perimeter.ts";
import type { KnownVms } from "../vms/vm-rules.ts";

/** Only the tables of the boot rules have this chain. */
export const BOOT_CHAIN = "boot";

const CLOSED_SETS = { ip: "closed4", ip6: "closed6" } as const;

/** The tables for routed and for bridged packets. */
export type BootTables = Readonly<Record<"inet" | "bridge", Table>>;

export interface BootOptions extends TableOptions {
  readonly vms?: KnownVms | undefined;
}

/** Compiles the result of `bootTableOf`. */
export function compileBootTables(source: GuestTable, options: BootOptions): BootTables {
  const compiled = compileTable(source, options);
  if (!compiled.ok) throw new RangeError("the boot rules must not contain policies");
  const { table } = compiled;
  const ports = compilePortTable(table.bindings, undefined, options.vms);
  return {
    inet: { ...table, chains: [...table.chains, regularChain(BOOT_CHAIN, [])] },
    bridge: {
      ...ports,
      addressSets: [...ports.addressSets, ...closedSets(table.bindings)],
      chains: [...ports.chains, ...bridgeChains(allClosedNetworks(table.perimeter))],
    },
  };
}

function closedSets(bindings: Bindings): AddressSet[] {
  const closed = [...bindings].flatMap(([address, { isClosed }]) => (isClosed ? address : []));
  return FAMILIES.map((family) => ({
    name: CLOSED_SETS[family],
    type: family === "ip" ? "ipv4_addr" : "ipv6_addr",
    interval: false,
    elements: SetElements.of(closed.filter((address) => familyOf(address) === family)),
  }));
}

/** Drops what the port table leaves to the guests' table, which sees no frame until br_netfilter is loaded. */
function bridgeChains(networks: readonly string[]): Chain[] {
  return [
    ...DIRECTIONS.flatMap((direction) => directionChains(direction, networks)),
    {
      name: BOOT_CHAIN,
      // After the port table's own forward chain, which marks a closed guest's copy of a group frame.
      hook: "type filter hook forward priority 210; policy accept;",
      rules: [
        `${MARKED_GROUP_FRAME} counter drop comment "no policy"`,
        ...DIRECTIONS.map((direction) => `jump boot_${direction} comment "guests"`),
      ],
    },
  ];
}

function directionChains(direction: Direction, networks: readonly string[]): Chain[] {
  const field = GUEST_FIELD[direction];
  const closed = regularChain(`closed_${direction}`, [
    ...BRIDGE_ESSENTIAL[direction].map(({ match, why }) => `${match} return comment "${why}"`),
    'counter drop comment "no policy"',
  ]);
  const close = (match: string) => `${match} goto ${closed.name} comment "closed"`;
  const lookup = regularChain(`boot_${direction}`, [
    ...FAMILIES.map((family) => close(`${family} ${field} @${CLOSED_SETS[family]}`)),
    ...boundRules(field, "return"),
    ...networks.map((network) => close(`${familyOf(network)} ${field} ${network}`)),
  ]);
  return [closed, lookup];
}
