/** The transactions that load a table, or that lead from one version of it to the next. */
import { RuleAction } from "@ringwall/wire";
import {
  type Command,
  changeBindings,
  scriptCommands,
  type Transaction,
} from "../table/commands.ts";
import { fullScript, tableScript, toScript } from "../table/script.ts";
import {
  BODY_CHAIN,
  type Chain,
  changedChains,
  countElements,
  countRules,
  setNames,
  type Table,
} from "../table/table.ts";
import { areIndependent } from "./independent-changes.ts";
import { planPeerSteps, replacements, type SetChange } from "./peer-steps.ts";

/** The way to a table. */
export interface TableUpdate {
  /** What it writes: only elements, also some chains or sets, or all of them. */
  readonly scope: "elements" | "rules" | "table";
  /**
   * The transactions to run, in order. A packet can see one set before a transaction and the next
   * set after it, so changes that must be visible first have a transaction of their own.
   */
  readonly transactions: readonly Transaction[];
  /** Number of addresses added or deleted. */
  readonly elements: number;
  /** `elements`, plus the number of rules written. */
  readonly size: number;
  readonly staging?: Staging;
}

/** The transactions around a full load that create and remove its stand-ins (stand-ins.ts). */
export interface Staging {
  readonly before: readonly Transaction[];
  readonly after: readonly Transaction[];
}

/** A change of up to this many elements is made in place, however small the sets are. */
const ALWAYS_IN_PLACE = 16;

/** True if changing so many of `total` elements costs more than writing the sets from scratch. */
export function isCheaperToRefill(changed: number, total: number): boolean {
  return changed > total / 2 + ALWAYS_IN_PLACE;
}

/** Replaces the whole table, whatever its layout was, in the one transaction `script`. */
export function planFullLoad(table: Table, script = fullScript(table)): TableUpdate {
  const elements = countElements(table.addressSets);
  const size = elements + countRules(table.chains);
  return { scope: "table", transactions: [scriptCommands(script)], elements, size };
}

/** Like `planFullLoad`, but deletes only the chains in `retired`, so dynamic sets keep their elements. */
export function planRewrite(table: Table, retired: readonly string[] = []): TableUpdate {
  return planFullLoad(table, rewriteScript(table, retired));
}

/** Returns the one transaction of `planRewrite`. */
export function rewriteScript(table: Table, retired: readonly string[] = []): string {
  const { name, addressSets } = table;
  const commands = [
    `flush table ${name}`,
    ...addressSets.map((set) => `flush set ${name} ${set.name}`),
    ...retired.map((chain) => `delete chain ${name} ${chain}`),
  ];
  return toScript(commands) + tableScript(table);
}

/**
 * Plans an incremental update. Sets first get stricter, then the rules switch, and then sets get
 * more permissive. In between, each address therefore has its old or its new rules, with sets that
 * allow no more than those rules do. Returns undefined if a set cannot safely change in place: the
 * layout must then give it a new name, or load the whole table.
 */
export function planUpdate(from: Table, to: Table): TableUpdate | undefined {
  const { reachable, unreachable } = setChanges(from, to);
  const { bind, unbind } = bindingCommands(from, to);
  const { prepare, rewrite, cleanUp, created, written } = structureSteps(
    from,
    to,
    bind.length + unbind.length > 0,
  );
  const peers = planPeerSteps(from, to, reachable, bind.length + rewrite.length > 0);
  if (peers === undefined) return undefined;
  const ordered = [
    peers.tighten,
    peers.pass,
    // An address falls back on the fixed chains only while it is unbound in the table that they are from.
    ...(rewrite.length > 0 ? [bind, rewrite, unbind] : [[...bind, ...unbind]]),
    ...peers.loosen,
  ].filter((commands) => commands.length > 0);
  const isOneStep =
    ordered.length > 1 && rewrite.length === 0 && areIndependent(from, to, reachable);
  const steps = [
    [...prepare, ...replacements(unreachable)],
    ...(isOneStep ? [ordered.flat()] : ordered),
    cleanUp,
  ].filter((commands) => commands.length > 0);
  const unordered = reachable.filter(({ set }) => set.action === undefined);
  const last = [...(steps.pop() ?? []), ...replacements(unordered)];
  // The digest changes last, so that the table never claims a policy that it has only in part.
  if (from.body !== to.body) {
    last.unshift(
      { kind: "chain", verb: "delete", name: BODY_CHAIN + from.body },
      { kind: "chain", verb: "add", name: BODY_CHAIN + to.body },
    );
  }
  const elements = [...reachable, ...unreachable].reduce(
    (sum, { added, removed }) => sum + added.length + removed.length,
    countElements(created),
  );
  return {
    scope: prepare.length + rewrite.length + cleanUp.length > 0 ? "rules" : "elements",
    transactions: last.length === 0 ? [] : [...steps, last],
    elements,
    size: elements + countRules(written),
  };
}

/** Returns the changes to the address sets that both tables have, in the order of the sets. */
function setChanges(from: Table, to: Table): Record<"reachable" | "unreachable", SetChange[]> {
  const replaced = from.addressSets.filter((set, at) => set !== to.addressSets[at]);
  const before = new Map(replaced.map(({ name, elements }) => [name, elements]));
  const [reachable, unreachable]: [SetChange[], SetChange[]] = [[], []];
  let names: ReadonlySet<string> | undefined;
  for (const set of to.addressSets) {
    const former = before.get(set.name);
    if (former === undefined || former === set.elements) continue;
    const { removed, added } = set.elements.diffSince(former);
    if (removed.length + added.length === 0) continue;
    names ??= from.reachableSets?.();
    (names?.has(set.name) === false ? unreachable : reachable).push({ set, removed, added });
  }
  return { reachable, unreachable };
}

/** Returns the commands that add or replace bindings, and those that delete the ones that `to` lacks. */
function bindingCommands(from: Table, to: Table): Record<"bind" | "unbind", Command[]> {
  const [bind, unbind]: [Command[], Command[]] = [[], []];
  for (const set of to.bindingSets ?? []) {
    const { name, entries } = set;
    const former = from.bindingSets?.find((each) => each.name === name)?.entries;
    if (former === entries) continue;
    const changed = [...entries.keys()].filter((key) => former?.get(key) !== entries.get(key));
    const replaced = changed.filter((key) => former?.has(key));
    const gone = [...(former?.keys() ?? [])].filter((key) => !entries.has(key));
    bind.push(...changeBindings("delete", set, replaced), ...changeBindings("add", set, changed));
    unbind.push(...changeBindings("delete", set, gone));
  }
  return { bind, unbind };
}

/** The commands that change chains and declarations, and the sets and chains that they write. */
interface StructureSteps {
  /** Declares what no packet can reach yet. */
  readonly prepare: Transaction;
  /** Changes the rules that packets meet. */
  readonly rewrite: Transaction;
  /** Deletes what `rewrite` has not. */
  readonly cleanUp: Transaction;
  readonly created: Table["addressSets"];
  readonly written: readonly Chain[];
}

const NO_STEPS: StructureSteps = {
  prepare: [],
  rewrite: [],
  cleanUp: [],
  created: [],
  written: [],
};

/** True if `to` was derived from `from` by changing only the elements of address sets. */
function sharesStructure(from: Table, to: Table): boolean {
  return (
    from.chains === to.chains &&
    from.dynamicSets === to.dynamicSets &&
    from.bindingSets === to.bindingSets &&
    from.addressSets.length === to.addressSets.length &&
    from.addressSets.every(({ name }, at) => name === to.addressSets[at]?.name)
  );
}

function structureSteps(from: Table, to: Table, rebinds: boolean): StructureSteps {
  if (sharesStructure(from, to)) return NO_STEPS;
  const { name } = to;
  const chainNames = ({ chains }: Table) => new Set(chains.map((chain) => chain.name));
  const [oldChains, newChains] = [chainNames(from), chainNames(to)];
  const [oldSets, newSets] = [new Set(setNames(from)), new Set(setNames(to))];
  const flush = (chain: Chain): Command => ({ kind: "chain", verb: "flush", name: chain.name });
  const drop = (kind: "chain" | "set", part: string): Command => ({
    kind,
    verb: "delete",
    name: part,
  });
  const gone = from.chains.filter((chain) => !newChains.has(chain.name));
  const remove = [
    ...gone.filter(({ rules }) => rules.length > 0).map(flush),
    ...gone.map((chain) => drop("chain", chain.name)),
    ...[...oldSets].filter((set) => !newSets.has(set)).map((set) => drop("set", set)),
  ];
  const written = changedChains(from, to);
  const isLive = (chain: Chain) => chain.hook !== "" || oldChains.has(chain.name);
  const [live, chains] = [written.filter(isLive), written.filter((chain) => !isLive(chain))];
  const created = to.addressSets.filter((set) => !oldSets.has(set.name));
  const dynamicSets = to.dynamicSets.filter((set) => !oldSets.has(set.name));
  const added = { name, addressSets: created, dynamicSets, chains };
  // A new interval set, or a new chain behind a map, is briefly empty, so it must exist beforehand.
  const isStaged =
    live.length === 0 ||
    rebinds ||
    created.some(
      ({ interval, action = RuleAction.ALLOW }) => interval || action !== RuleAction.ALLOW,
    );
  const adds = created.length + dynamicSets.length + chains.length > 0;
  const prepare = isStaged && adds ? declare(added) : [];
  if (live.length === 0) return { prepare, rewrite: [], cleanUp: remove, created, written };
  // Changed chains are flushed before anything they reference is deleted, and refilled last.
  const rewrite = [
    ...live.filter((chain) => oldChains.has(chain.name)).map(flush),
    ...(rebinds ? [] : remove),
    ...declare(isStaged ? { name, chains: live } : { ...added, chains: written }),
  ];
  return { prepare, rewrite, cleanUp: rebinds ? remove : [], created, written };
}

/** Returns the command that adds some parts to a table. Sets go over netlink only together with typed chains. */
function declare(parts: Pick<Table, "name" | "chains"> & Partial<Table>): Command[] {
  const { addressSets = [], dynamicSets = [], chains } = parts;
  return dynamicSets.length > 0 || chains.length === 0
    ? scriptCommands(tableScript(parts))
    : [{ kind: "declarations", addressSets, chains }];
}
