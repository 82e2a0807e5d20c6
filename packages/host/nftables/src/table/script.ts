import { memoize } from "@ringwall/wire";
import { type AddressSet, BODY_CHAIN, type Chain, regularChain, type Table } from "./table.ts";

/**
 * Returns the script that replaces the whole table. It is one transaction, so packets see either
 * the old table or the new one, never a mix.
 */
export function fullScript(table: Table): string {
  return removeScript(table.name) + tableScript(table);
}

/**
 * Like `fullScript`, for `nft -c`, with at most `limit` elements in each address set. The table is
 * dormant, or the kernel would add and remove its hooks, which drops the packets in every queue.
 */
export function checkScript(table: Table, limit: number): string {
  return removeScript(table.name) + tableScript(table, limit).replace("{", "{ flags dormant;");
}

/** Returns an idempotent script that deletes the table. */
export function removeScript(table: string): string {
  return `table ${table}\ndelete table ${table}\n`;
}

/** Returns a script that declares the given sets and chains and leaves the rest of the table as is. */
export function tableScript(
  table: Pick<Table, "name"> & Partial<Table>,
  limit = Number.POSITIVE_INFINITY,
): string {
  const { name, body, addressSets = [], dynamicSets = [], bindingSets = [], chains = [] } = table;
  return toScript([
    `table ${name} {`,
    ...addressSets.map((set) => `  ${declaration(set, limit)}`),
    ...[...dynamicSets, ...bindingSets].map((set) => `  ${set.declaration}`),
    ...(body === undefined ? [] : [formatChain(regularChain(BODY_CHAIN + body, []))]),
    ...chains.map(formatChain),
    "}",
    ...bindingSets.flatMap((set) =>
      elementCommands(
        "add",
        name,
        set.name,
        [...set.entries].map((entry) => entry.join(" ")),
      ),
    ),
  ]);
}

/** Joins commands into the script of one transaction. */
export function toScript(commands: readonly string[]): string {
  return [...commands, ""].join("\n");
}

/** Returns the command that adds or deletes elements, or no command if there are none. */
export function elementCommands(
  verb: "add" | "delete",
  table: string,
  set: string,
  elements: readonly string[],
): string[] {
  return elements.length === 0
    ? []
    : [`${verb} element ${table} ${set} { ${elements.join(", ")} }`];
}

/**
 * Declares a set with `typeof` instead of `type`. nft before 1.1.2 crashes when it reads a `type`
 * set or an anonymous map written by a newer nft, and a host has several versions when the agent or
 * other software bundles its own.
 */
function declaration({ name, type, interval, elements }: AddressSet, limit: number): string {
  const flags = interval ? " flags interval;" : "";
  const formatted = elements.format(limit);
  const list = formatted === "" ? "" : ` elements = { ${formatted} };`;
  const field = type === "ipv4_addr" ? "ip saddr" : "ip6 saddr";
  return `set ${name} { typeof ${field};${flags}${list} }`;
}

const formatChain = memoize(({ name, hook, rules }: Chain) => {
  const lines = hook === "" ? rules : [hook, ...rules];
  return `${[`  chain ${name} {`, ...lines].join("\n    ")}\n  }`;
});
