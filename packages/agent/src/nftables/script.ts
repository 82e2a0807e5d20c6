import { madeOnce } from "./made-once.ts";
import { type AddressSet, BODY_CHAIN, type Chain, type Ruleset, TABLE } from "./ruleset.ts";

/**
 * The script that replaces the table whole. It is one transaction: packets see the former ruleset or
 * this one, never a part.
 */
export function fullScript(ruleset: Ruleset): string {
  return script(ruleset, Number.POSITIVE_INFINITY);
}

/** The same script for a host without the table: it fails where somebody else has made one meanwhile. */
export function firstScript(ruleset: Ruleset): string {
  return `create table ${TABLE}\n${fullScript(ruleset)}`;
}

/**
 * The same script with at most `elements` of each set. What nft has to say about a policy lies in its
 * frame, and elements are written from parsed addresses only; so a check need not cost as much as the
 * load, which is all or nothing anyway.
 */
export function sampleScript(ruleset: Ruleset, elements: number): string {
  return script(ruleset, elements);
}

/** The script that takes the table away, also where there is none. */
export function removeScript(): string {
  return `table ${TABLE}\ndelete table ${TABLE}\n`;
}

function script(ruleset: Ruleset, limit: number): string {
  return `${removeScript()}${tableScript(ruleset, limit)}`;
}

/** Declares what is given in the table and leaves everything else there. */
export function tableScript(
  { addressSets, flowSets, chains }: Pick<Ruleset, "addressSets" | "flowSets" | "chains">,
  limit = Number.POSITIVE_INFINITY,
): string {
  return [
    `table ${TABLE} {`,
    ...addressSets.map((set) => `  ${declaration(set, limit)}`),
    ...flowSets.map((set) => `  ${set}`),
    ...chains.map(chainText),
    "}",
    "",
  ].join("\n");
}

/**
 * Sets are declared by the fields that they hold and not by types: nft before 1.1.2 crashes as soon as it reads a
 * set of a type, or a map without a name, that a newer one has written; and hosts have several where an agent or
 * others bring their own.
 */
function declaration({ name, type, interval, elements }: AddressSet, limit: number): string {
  const flags = interval ? " flags interval;" : "";
  const shown = elements.text(limit);
  const list = shown === "" ? "" : ` elements = { ${shown} };`;
  const field = type === "ipv4_addr" ? "ip saddr" : "ip6 saddr";
  return `set ${name} { typeof ${field};${flags}${list} }`;
}

const chainText = madeOnce(({ name, hook, rules }: Chain) => {
  const lines = hook === "" ? rules : [hook, ...rules];
  return `${[`  chain ${name} {`, ...lines].join("\n    ")}\n  }`;
});

/** What of a ruleset is not the members of its address sets nor its body's digest. */
export function frameText(ruleset: Ruleset): string {
  const chains = ruleset.chains.filter(({ name }) => !name.startsWith(BODY_CHAIN));
  const sets = ruleset.addressSets.map(({ name, type, interval }) => `${name} ${type} ${interval}`);
  return [...sets, ...ruleset.flowSets, ...chains.map(chainText)].join("\n");
}
