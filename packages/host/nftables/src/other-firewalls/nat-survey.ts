/** Reads other programs' NAT tables whole, and finds the ports that they publish. */
import { formatIp, parseIp } from "@ringwall/addresses";
import { readLocalFile } from "@ringwall/host-network";
import { PORT_L4 } from "../rules/l4-protocol.ts";
import { FAMILIES } from "../rules/protocol-match.ts";
import type { FirewallHook, FirewallRule, Match } from "./firewall-rules.ts";
import { findLegacyTables, listFirewalls } from "./read-firewalls.ts";
import { findLegacyNat, type NatHook, type NatHooks } from "./read-nat.ts";
import { surveyTables } from "./survey-tables.ts";

/** A port of the host that a DNAT rule passes on. */
export interface PublishedPort {
  /** The IP protocol's number. */
  readonly protocol: number;
  readonly hostPort: number;
  readonly address: string;
  readonly port: number;
}

export interface HostNat extends NatHooks {
  readonly published: readonly PublishedPort[];
}

const HOOKS = ["dnat", "snat"] as const;
/** About 16,000 rules in a table. */
const MAX_DUMP_BYTES = 8 << 20;
const LISTING_MS = 5000;

/** Reads the NAT of this network namespace. It starts a program only if the tables may have changed. */
export class NatSurvey {
  readonly #nft: string;
  #last: { readonly version: string; readonly hooks: readonly FirewallHook[] } | undefined;

  constructor(nft: string) {
    this.#nft = nft;
  }

  /** Rejects if netlink fails, or a table cannot be listed. */
  async read(): Promise<HostNat> {
    const survey = await surveyTables(undefined, HOOKS, MAX_DUMP_BYTES);
    if (survey === undefined) throw new Error("the host has too many chains");
    const { tables, version } = survey;
    const legacy = await findLegacyTables(HOOKS);
    const hooks =
      this.#last?.version === version && legacy.length === 0
        ? this.#last.hooks
        : await listFirewalls(tables, legacy, { nft: this.#nft, timeoutMs: LISTING_MS });
    const unread = hooks.find(({ isUnread }) => isUnread);
    if (unread !== undefined) throw new Error(`cannot list table ${unread.family} ${unread.table}`);
    this.#last = { version, hooks };
    const states = await Promise.all(FAMILIES.map((each) => findLegacyNat(each, readLocalFile)));
    return { ...natOf(hooks), isComplete: !states.includes("unknown") };
  }
}

/** Returns the source NAT chains among some hooks, and the ports that the others publish. */
export function natOf(hooks: readonly FirewallHook[]): Omit<HostNat, "isComplete"> {
  const toNatHook = ({ family, table, chain, chains }: FirewallHook): NatHook => ({
    family,
    table,
    chain,
    rulesOf: async (name) => chains.get(name) ?? [],
  });
  return {
    hooks: hooks.filter(({ hook }) => hook === "snat").map(toNatHook),
    published: hooks
      .filter(({ hook }) => hook === "dnat")
      .flatMap(({ chains }) => [...chains.values()].flat().flatMap(publishedBy)),
  };
}

/** Only a rule for one port counts. Docker has one for each port of a range. */
function publishedBy({ matches, action }: FirewallRule): PublishedPort[] {
  if (action.kind !== "redirect") return [];
  const only = (field: Match["field"]) => {
    const { values = [] } = matches.find((each) => each.field === field && !each.isNegated) ?? {};
    return values.length === 1 ? values[0] : undefined;
  };
  const [, protocol] = Object.entries(PORT_L4).find(([name]) => name === only("protocol")) ?? [];
  const hostPort = Number(only("port"));
  const port = Number(action.port ?? hostPort);
  const address = parseIp(action.address);
  if (protocol === undefined || address === undefined || Number.isNaN(hostPort + port)) return [];
  return [{ protocol, hostPort, address: formatIp(address), port }];
}
