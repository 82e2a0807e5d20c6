/** Lists the host's NAT chains. A search reads only the chains that it reaches, because a node has thousands. */
import type { ReadHostFile } from "@ringwall/host-network";
import { readGeneration } from "../netlink/requests.ts";
import type { Family } from "../rules/protocol-match.ts";
import { isGuardTable } from "../table/guard.ts";
import { lastListing, terseListCommand } from "../table/live-table.ts";
import {
  type FirewallRule,
  isListable,
  itemsOf,
  parseNftRule,
  splitIptables,
  verdictMapOf,
} from "./firewall-rules.ts";
import { listLegacyTables } from "./read-firewalls.ts";
import { type RunListing, rethrowTimeout } from "./timed-runner.ts";

/** A base chain of the type `nat`. */
export interface NatHook {
  readonly family: string;
  readonly table: string;
  readonly chain: string;
  /** Undefined for legacy iptables. */
  readonly priority?: number;
  /** Returns a chain of the same table. */
  rulesOf(chain: string): Promise<readonly FirewallRule[]>;
}

/** How to reach the host's rules. */
export interface NatAccess {
  readonly nft: readonly string[];
  /** Returns the command that runs another program on the host. */
  readonly commandOf: (program: string) => readonly string[];
  readonly read: ReadHostFile;
}

export interface NatHooks {
  readonly hooks: readonly NatHook[];
  /** False if legacy iptables may have rules that cannot be read. */
  readonly isComplete: boolean;
}

/** Returns the chains at the postrouting hook. Rejects if nft fails, and so does their `rulesOf`. */
export async function readNatHooks(
  access: NatAccess,
  families: Iterable<Family>,
  run: RunListing,
): Promise<NatHooks> {
  const hooks = await readNftHooks(access.nft, run);
  let isComplete = true;
  for (const family of new Set(families)) {
    const legacy = await readLegacy(access, family, run);
    if (legacy === undefined) isComplete = false;
    else hooks.push(...legacy);
  }
  return { hooks, isComplete };
}

/** Returns the POSTROUTING chain of what `iptables-save -t nat` prints. */
export function parseLegacyHook(family: Family, saved: string): NatHook {
  const { rulesOf } = splitIptables(saved);
  return { family, table: "nat", chain: "POSTROUTING", rulesOf: async (name) => rulesOf(name) };
}

async function readNftHooks(nft: readonly string[], run: RunListing): Promise<NatHook[]> {
  const list = async (kind: string, command: string, flags: readonly string[] = ["--terse"]) => {
    const args = ["--json", ...flags, command];
    const { ok, output, errorText } = await run(nft, args, () => readGeneration(nft));
    if (!ok) throw new Error(errorText);
    return { items: itemsOf(lastListing(output))(kind), warnings: errorText };
  };
  const readChain = async (family: string, table: string, chain: string) => {
    const command = terseListCommand(joinNames(family, table, chain), "chain");
    const { items, warnings } = await list("rule", command);
    const maps = new Map<string, unknown>();
    // Docker's nftables back end reaches each bridge's chain through a named verdict map.
    for (const map of new Set(items.flatMap(({ expr }) => verdictMapOf(expr) ?? []))) {
      const listed = await list("map", `list map ${joinNames(family, table, map)}`, []);
      maps.set(map, listed.items[0]?.elem);
    }
    return items.flatMap(({ expr }) => parseNftRule(expr, maps, warnings));
  };
  return (await list("chain", "list chains")).items
    .filter(({ type, hook }) => type === "nat" && hook === "postrouting")
    .filter(({ table }) => !isGuardTable(String(table)))
    .map(({ name, prio, ...place }) => {
      const [family, table] = [String(place.family), String(place.table)];
      const cache = new Map<string, Promise<readonly FirewallRule[]>>();
      const rulesOf = (chain: string) =>
        cache.getOrInsertComputed(chain, () => readChain(family, table, chain));
      return { family, table, chain: String(name), priority: Number(prio), rulesOf };
    });
}

function joinNames(...names: readonly string[]): string {
  const odd = names.find((name) => !isListable(name));
  if (odd !== undefined) throw new Error(`nft cannot list ${JSON.stringify(odd)}`);
  return names.join(" ");
}

/** Returns undefined without root and CAP_NET_RAW, which the agent's systemd unit does not grant. */
async function readLegacy(
  { read, commandOf }: NatAccess,
  family: Family,
  run: RunListing,
): Promise<NatHook[] | undefined> {
  const state = await findLegacyNat(family, read);
  if (state !== "present") return state === "absent" ? [] : undefined;
  // Nothing shows that legacy rules have changed, so every search lists them.
  const command = commandOf(`${family}tables-legacy-save`);
  const saved = await run(command, ["-t", "nat"]).catch(rethrowTimeout);
  return saved?.ok ? [parseLegacyHook(family, saved.output)] : undefined;
}

/** Finds out whether legacy iptables has a NAT table. Only root can read the list of its tables. */
export async function findLegacyNat(
  family: Family,
  read: ReadHostFile,
): Promise<"present" | "absent" | "unknown"> {
  const tables = await listLegacyTables(family, read);
  if (tables !== undefined) return tables.includes("nat") ? "present" : "absent";
  return (await read(`/sys/module/${family}table_nat/initstate`)) === undefined
    ? "absent"
    : "unknown";
}
