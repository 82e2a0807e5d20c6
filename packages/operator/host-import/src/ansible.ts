import { type FindingLine, OperatorError } from "@ringwall/basics";
import { isReadableAddress } from "@ringwall/endpointmeta";
import { describeOddCharacter, isMapping, type Mapping } from "@ringwall/text-formats";
import {
  errorAt,
  type HostEntries,
  type HostEntry,
  type LabelSources,
  warningAt,
} from "./hosts.ts";

/** Which parts of an inventory become labels. */
export interface AnsibleChoices {
  readonly vars?: LabelSources;
  /** Default: every group except `all` and `ungrouped`. */
  readonly groups?: readonly string[];
}

/** A variable's text, which is empty for null, or why it has none. */
type Variable = string | { readonly problem: string };

/** Text that is meant as an IPv4 or IPv6 address. */
const ADDRESS_LIKE = /^(?:\d+\.[\d.]+$|[\da-f]*:[\da-f]*:)/i;

/** Python prints these numbers, but JSON lacks them. Ansible reads the hash `12e3456` as one. */
const NOT_FINITE = /(?<= )(?:-?Infinity|NaN)(?=,?\r?$)/gm;
const FRACTION = Symbol("a number with a point or an exponent");

/** Reads hosts from the output of `ansible-inventory --list`. */
export function readAnsibleHosts(file: string, text: string, choices: AnsibleChoices): HostEntries {
  const { _meta: meta, ...groups } = parseListing(file, text);
  const hostVariables = mappingOf(mappingOf(meta).hostvars);
  const groupsByHost = findGroups(groups, Object.keys(hostVariables));
  requireKnown("group", choices.groups ?? [], new Set(namesOfGroups(groups)));
  const at = { file, line: 0 };
  const findings: FindingLine[] = [];
  const defined = new Set<string>();
  const entries = [...groupsByHost].flatMap(([name, memberOf]): HostEntry[] => {
    const variables = new Map(Object.entries(mappingOf(hostVariables[name])));
    const labels = new Map<string, string>();
    for (const group of memberOf) {
      const isChosen = choices.groups?.includes(group) ?? !["all", "ungrouped"].includes(group);
      if (isChosen) labels.set(`group/${group}`, "true");
    }
    const before = findings.length;
    for (const [key, variable] of choices.vars ?? []) {
      if (variables.has(variable)) defined.add(variable);
      const value = readVariable(variables.get(variable));
      if (typeof value !== "string")
        findings.push(errorAt(at, "variable", name, `${variable} is ${value.problem}`));
      else if (value !== "") labels.set(key, value);
    }
    if (findings.length > before) return [];
    const target = readVariable(
      variables.get("ansible_host") ?? variables.get("ansible_ssh_host") ?? name,
    );
    if (typeof target !== "string") {
      findings.push(
        warningAt(at, "address", name, `no address: ansible_host is ${target.problem}`),
      );
      return [{ ...at, name, labels, addresses: [] }];
    }
    // A DNS name is not resolved. Anything that looks like an address must be a valid one.
    const isAddress =
      isReadableAddress(target) ||
      ADDRESS_LIKE.test(target) ||
      describeOddCharacter(target) !== undefined;
    return [{ ...at, name, labels, addresses: isAddress ? [target] : [] }];
  });
  if (groupsByHost.size > 0) requireKnown("variable", choices.vars?.values() ?? [], defined);
  return { entries, findings };
}

function parseListing(file: string, text: string): Mapping {
  // A long integer keeps its digits.
  const revive = (_key: string, value: unknown, { source = "" } = {}) =>
    typeof value !== "number" ? value : /^-?\d+$/.test(source) ? source : FRACTION;
  try {
    return mappingOf(JSON.parse(text.replace(NOT_FINITE, "0.0"), revive));
  } catch (error) {
    // The parser's own message can quote a password.
    const line = /\(line (\d+)/.exec(String(error))?.[1];
    throw new OperatorError(
      "invalid",
      `${file}${line ? `:${line}` : ""}: the list of hosts is not valid JSON`,
      {
        hint: "write it again with: ansible-inventory -i INVENTORY --list",
      },
    );
  }
}

function mappingOf(value: unknown): Mapping {
  return isMapping(value) ? value : {};
}

function namesIn(group: unknown, key: "hosts" | "children"): string[] {
  return [mappingOf(group)[key] ?? []].flat().map(String);
}

/** An empty group is listed only as a child. */
function namesOfGroups(groups: Mapping): string[] {
  return Object.entries(groups).flatMap(([name, group]) => [name, ...namesIn(group, "children")]);
}

/** Returns each host's groups, with their ancestors. */
function findGroups(groups: Mapping, known: readonly string[]): Map<string, string[]> {
  const byHost = new Map(known.map((host): [string, string[]] => [host, []]));
  for (const name of Object.keys(groups)) {
    const family = new Set([name]);
    for (const each of family)
      for (const child of namesIn(groups[each], "children")) family.add(child);
    const hosts = new Set([...family].flatMap((each) => namesIn(groups[each], "hosts")));
    for (const host of hosts) byHost.getOrInsert(host, []).push(name);
  }
  return byHost;
}

function readVariable(value: unknown): Variable {
  const { __ansible_unsafe: plain = value, __ansible_vault: vault } = mappingOf(value);
  if (plain === undefined || plain === null) return "";
  if (vault !== undefined) return { problem: "encrypted" };
  if (plain === FRACTION)
    return {
      problem: `a number to Ansible, which reads 1.10 as 1.1; quote it, on an INI host line as "'1.10'"`,
    };
  if (typeof plain === "object")
    return { problem: "a list or mapping; a label needs a single value" };
  const text = String(plain);
  return /\{[{%]/.test(text) ? { problem: "a template, which is not evaluated" } : text;
}

/** Rejects a misspelled name in an option, which would otherwise leave hosts without a label. */
function requireKnown(kind: string, names: Iterable<string>, known: ReadonlySet<string>): void {
  const unknown = [...names].filter((name) => !known.has(name));
  if (unknown.length === 0) return;
  throw new OperatorError("usage", `no host has the ${kind} ${unknown.join(" or ")}`);
}
