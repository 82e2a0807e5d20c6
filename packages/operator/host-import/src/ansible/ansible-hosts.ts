import { dirname, join } from "node:path";
import { type FindingLine, OperatorError } from "@ringwall/basics";
import { isReadableAddress } from "@ringwall/endpointmeta";
import {
  errorAt,
  type HostEntries,
  type HostEntry,
  type LabelSources,
  warningAt,
} from "../hosts.ts";
import { parseIniInventory } from "./ini.ts";
import { type Inventory, Mapping, syntaxError, type Value, type Variables } from "./inventory.ts";
import { buildInventory } from "./structured.ts";
import { parseValues } from "./values.ts";
import { type InventoryFiles, readVariableFiles } from "./variable-files.ts";

/** Which parts of an inventory become labels. */
export interface AnsibleChoices {
  readonly vars?: LabelSources;
  /** Default: every group except `all` and `ungrouped`. */
  readonly groups?: readonly string[];
}

/** Matches the first significant line of YAML or JSON. INI has a host or a `[section]` there. */
const STRUCTURED_START = /^(?:---|%YAML|\{|[^\s=]+:(?:\s|$))/;

/** Text that is meant as an IPv4 or IPv6 address. */
const ADDRESS_LIKE = /^(?:\d+\.[\d.]+$|[\da-f]*:[\da-f]*:)/i;

/**
 * Reads hosts from an INI or YAML inventory with the `group_vars` and `host_vars` beside it, or
 * from the output of `ansible-inventory --list`. No script, plugin or template is ever run.
 */
export async function readAnsibleHosts(
  file: string,
  text: string,
  choices: AnsibleChoices,
  files: InventoryFiles,
): Promise<HostEntries> {
  const findings: FindingLine[] = [];
  const { inventory, isResolved } = parseInventory(file, text, findings);
  const hosts = [...inventory.hosts.values()].map((host) => ({
    host,
    groups: inventory.groupsOf(host),
  }));
  requireKnown("group", choices.groups ?? [], inventory.groups);
  const used = ["ansible_host", "ansible_ssh_host", ...(choices.vars?.values() ?? [])];
  const readFiles = (folder: string, names: Iterable<string>) =>
    isResolved || file === "stdin"
      ? new Map<string, Variables>()
      : readVariableFiles(files, join(dirname(file), folder), names, used, findings);
  const groupFiles = await readFiles("group_vars", inventory.groups.keys());
  const hostFiles = await readFiles("host_vars", inventory.hosts.keys());
  const defined = new Set<string>();
  const entries = hosts.flatMap(({ host, groups }): HostEntry[] => {
    const { name, line } = host;
    // From lowest to highest precedence.
    const layers = [
      ...groups.map(({ variables }) => variables),
      ...groups.map((group) => groupFiles.get(group.name)),
      host.variables,
      hostFiles.get(name),
    ];
    const lookUp = (key: string) => layers.findLast((layer) => layer?.has(key))?.get(key);
    const labels = new Map<string, string>();
    for (const { name: group } of groups) {
      const isChosen = choices.groups?.includes(group) ?? !["all", "ungrouped"].includes(group);
      if (isChosen) labels.set(`group/${group}`, "true");
    }
    const before = findings.length;
    for (const [key, variable] of choices.vars ?? []) {
      const value = lookUp(variable);
      if (value !== undefined) defined.add(variable);
      const problem = describeUnusable(value);
      if (problem !== undefined) {
        findings.push(errorAt({ file, line }, "variable", name, `${variable} is ${problem}`));
      } else if (typeof value === "string" && value !== "") {
        labels.set(key, value);
      }
    }
    if (findings.length > before) return [];
    const target = lookUp("ansible_host") ?? lookUp("ansible_ssh_host") ?? name;
    const unusable = describeUnusable(target);
    if (unusable !== undefined) {
      const message = `no address: ansible_host is ${unusable}`;
      findings.push(warningAt({ file, line }, "address", name, message));
    }
    // A DNS name is not resolved. Anything that looks like an address must be a valid one.
    const isAddress =
      typeof target === "string" && (isReadableAddress(target) || ADDRESS_LIKE.test(target));
    return [{ file, line, name, labels, addresses: isAddress ? [target] : [] }];
  });
  if (hosts.length > 0) requireKnown("variable", choices.vars?.values() ?? [], defined);
  return { entries, findings };
}

/** `isResolved` is true for the output of `--list`, which already includes the variable files. */
function parseInventory(
  file: string,
  text: string,
  findings: FindingLine[],
): { readonly inventory: Inventory; readonly isResolved: boolean } {
  if (text.startsWith("#!") || text.startsWith("$ANSIBLE_VAULT")) {
    const kind = text.startsWith("#!") ? "a script" : "encrypted";
    const advice = "import the output of ansible-inventory --list instead";
    throw syntaxError({ file, line: 0 }, `this file is ${kind}; ${advice}`);
  }
  const firstLine = /^[^\S\r\n]*([^\s#;].*)/m.exec(text)?.[1] ?? "";
  if (!/\.(?:ya?ml|json)$/i.test(file) && !STRUCTURED_START.test(firstLine)) {
    return { inventory: parseIniInventory(file, text), isResolved: false };
  }
  const root = parseValues(file, text, findings);
  const isResolved = root instanceof Mapping && root.has("_meta");
  return { inventory: buildInventory(file, root, findings), isResolved };
}

function describeUnusable(value: Value | undefined): string | undefined {
  if (value === undefined || value === null) return undefined;
  if (typeof value !== "string") return "a list or mapping; a label needs a single value";
  if (value.startsWith("$ANSIBLE_VAULT")) return "encrypted";
  return /\{[{%]/.test(value) ? "a template, which is not evaluated" : undefined;
}

/** Rejects a misspelled name in an option, which would otherwise leave hosts without a label. */
function requireKnown(
  kind: string,
  names: Iterable<string>,
  known: { has(name: string): boolean },
): void {
  const unknown = [...names].filter((name) => !known.has(name));
  if (unknown.length === 0) return;
  throw new OperatorError("usage", `no host has the ${kind} ${unknown.join(" or ")}`);
}
