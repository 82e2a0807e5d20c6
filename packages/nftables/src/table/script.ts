import { memoize } from "@ringwall/wire";
import {
  type AddressSet,
  BODY_CHAIN,
  type Chain,
  type Ruleset,
  TABLE,
  type TableContents,
} from "./ruleset.ts";

/**
 * Returns the script that replaces the whole table. It is one transaction, so packets see either
 * the old ruleset or the new one, never a mix.
 */
export function fullScript(ruleset: Ruleset): string {
  return script(ruleset, Number.POSITIVE_INFINITY);
}

/**
 * Like `fullScript`, for a host without the table. The script fails if another process has created
 * the table in the meantime.
 */
export function createOnlyScript(ruleset: Ruleset): string {
  return `create table ${TABLE}\n${fullScript(ruleset)}`;
}

/**
 * Like `fullScript`, but with at most `elements` elements per set, for a cheap check. nft's errors
 * concern chains and declarations, because elements are generated only from parsed addresses. The
 * real load is atomic in any case.
 */
export function sampleScript(ruleset: Ruleset, elements: number): string {
  return script(ruleset, elements);
}

/** Returns an idempotent script that deletes the table. */
export function removeScript(table = TABLE): string {
  return `table ${table}\ndelete table ${table}\n`;
}

/** Returns the script that replaces the rules of an existing chain. */
export function replaceChainScript(chain: Chain): string {
  const table = tableScript({ addressSets: [], flowSets: [], chains: [chain] });
  return `flush chain ${TABLE} ${chain.name}\n${table}`;
}

function script(ruleset: Ruleset, limit: number): string {
  return `${removeScript()}${tableScript(ruleset, TABLE, limit)}`;
}

/**
 * Returns a script that declares the given sets and chains and leaves the rest of the table as is.
 */
export function tableScript(
  { addressSets, flowSets, chains }: TableContents,
  table = TABLE,
  limit = Number.POSITIVE_INFINITY,
): string {
  return [
    `table ${table} {`,
    ...addressSets.map((set) => `  ${declaration(set, limit)}`),
    ...flowSets.map((set) => `  ${set.declaration}`),
    ...chains.map(formatChain),
    "}",
    "",
  ].join("\n");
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

/** Serializes a ruleset's structure: everything except address set elements and the body digest. */
export function serializeStructure(ruleset: Ruleset): string {
  const chains = ruleset.chains.filter(({ name }) => !name.startsWith(BODY_CHAIN));
  const sets = ruleset.addressSets.map(({ name, type, interval }) => `${name} ${type} ${interval}`);
  const flowSets = ruleset.flowSets.map((set) => set.declaration);
  return [...sets, ...flowSets, ...chains.map(formatChain)].join("\n");
}
