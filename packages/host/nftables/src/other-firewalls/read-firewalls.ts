/** Lists other programs' firewalls. It never changes them. */
import { runProgram } from "@ringwall/basics/run-program";
import { type ReadHostFile, readLocalFile } from "@ringwall/host-network";
import {
  type FirewallHook,
  type HookName,
  IPTABLES_HOOKS,
  isListable,
  parseIptables,
  parseNft,
} from "./firewall-rules.ts";
import { type OtherTable, surveyTables } from "./survey-tables.ts";

type IptablesTable = keyof typeof IPTABLES_HOOKS;

/** A table of legacy iptables. */
export interface LegacyTable {
  readonly family: string;
  readonly name: IptablesTable;
}

export interface ListingOptions {
  /** The nft binary. */
  readonly nft: string;
  readonly timeoutMs: number;
}

const COMMAND_OPTIONS: ListingOptions = { nft: "nft", timeoutMs: 60_000 };

/** Returns the chains at some hooks of this host, however large their tables are. Undefined if they cannot be read. */
export async function readFirewalls(
  wanted: readonly HookName[],
): Promise<FirewallHook[] | undefined> {
  const survey = await surveyTables(undefined, wanted, Number.POSITIVE_INFINITY).catch(
    () => undefined,
  );
  if (survey === undefined) return undefined;
  const hooks = await listFirewalls(survey.tables, await findLegacyTables(wanted), COMMAND_OPTIONS);
  return hooks.filter(({ hook }) => wanted.includes(hook));
}

/** Returns the legacy tables with one of the hooks. Only root can see them. */
export async function findLegacyTables(wanted: readonly HookName[]): Promise<LegacyTable[]> {
  const tables: LegacyTable[] = [];
  for (const family of ["ip", "ip6"]) {
    const present = (await listLegacyTables(family, readLocalFile)) ?? [];
    for (const name of present.filter(isIptablesTable)) {
      const hooks: readonly HookName[] = Object.values(IPTABLES_HOOKS[name]);
      if (hooks.some((hook) => wanted.includes(hook))) tables.push({ family, name });
    }
  }
  return tables;
}

/** Returns the names of a family's legacy tables, if they can be read. Listing any other would create it. */
export async function listLegacyTables(
  family: string,
  read: ReadHostFile,
): Promise<string[] | undefined> {
  return (await read(`/proc/net/${family}_tables_names`))?.split("\n");
}

/** Lists tables. A chain that cannot be read gets one rule, whose action is unknown. */
export async function listFirewalls(
  tables: readonly OtherTable[],
  legacy: readonly LegacyTable[],
  options: ListingOptions,
): Promise<FirewallHook[]> {
  const hooks: FirewallHook[] = [];
  for (const table of tables) hooks.push(...(await listTable(table, options)));
  for (const { family, name } of legacy) {
    const saved = await listSaved("iptables-legacy", family, name, options);
    const chains = Object.entries(IPTABLES_HOOKS[name]);
    hooks.push(...(saved.length > 0 ? saved : chains.map((each) => unread(family, name, each))));
  }
  return hooks;
}

async function listTable(table: OtherTable, options: ListingOptions): Promise<FirewallHook[]> {
  const { family, name, excess } = table;
  const canList = excess !== "rules" && isListable(name);
  // nft does not show the options of iptables' own rules.
  const mayBeIptables = canList && family !== "inet" && isIptablesTable(name);
  const hooks = mayBeIptables ? await listSaved("iptables", family, name, options) : [];
  const find = (chain: string) => hooks.find((hook) => hook.chain === chain);
  if (canList && !table.hooks.keys().every(find)) {
    const terse = excess === undefined ? [] : ["--terse"];
    const args = ["--json", ...terse, "list", "table", family, name];
    const listing = await read(options.nft, args, options);
    if (listing !== undefined) hooks.push(...parseNft(listing, excess ? "terse" : "listed"));
  }
  return Array.from(table.hooks, (entry) => find(entry[0]) ?? unread(family, name, entry));
}

async function listSaved(
  tool: "iptables" | "iptables-legacy",
  family: string,
  table: IptablesTable,
  options: ListingOptions,
): Promise<FirewallHook[]> {
  const program = `${family}tables-${tool === "iptables" ? "nft" : "legacy"}-save`;
  return parseIptables(tool, family, (await read(program, ["-t", table], options)) ?? "", table);
}

async function read(
  program: string,
  args: readonly string[],
  { timeoutMs }: ListingOptions,
): Promise<string | undefined> {
  const run = await runProgram(program, args, "", timeoutMs).catch(() => undefined);
  return run?.ok ? run.output : undefined;
}

function unread(family: string, table: string, [chain, hook]: [string, HookName]): FirewallHook {
  const chains = new Map([[chain, [{ matches: [], action: { kind: "unknown" as const } }]]]);
  return { tool: "nft", hook, family, table, chain, policy: "accept", chains, isUnread: true };
}

function isIptablesTable(name: string): name is IptablesTable {
  return Object.hasOwn(IPTABLES_HOOKS, name);
}
