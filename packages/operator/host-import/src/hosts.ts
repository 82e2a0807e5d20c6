import type { FindingLine } from "@ringwall/basics";
import { isReadableAddress, usableAddresses } from "@ringwall/endpointmeta";
import { compareBytes, isLabelValue, labelProblems } from "@ringwall/labels";
import { isWorkloadId } from "@ringwall/wire";

/** A position in an input file. `line` is 0 if it is unknown. */
export interface Position {
  readonly file: string;
  readonly line: number;
}

/** A host as an inventory file describes it, before validation. */
export interface HostEntry extends Position {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly labels: ReadonlyMap<string, string>;
}

/** The hosts of an inventory file. Each error among the findings stands for an unusable entry. */
export interface HostEntries {
  readonly entries: readonly HostEntry[];
  readonly findings: readonly FindingLine[];
}

/** A validated host. */
export interface Host extends Position {
  readonly id: string;
  /** The host's name as the file spells it. */
  readonly name: string;
  /** Canonical IP addresses. */
  readonly addresses: readonly string[];
  /** Labels, sorted by key. */
  readonly labels: Readonly<Record<string, string>>;
}

/** Chosen columns or variables: the name of each one, by the label key that it becomes. */
export type LabelSources = ReadonlyMap<string, string>;

/** Builds an error finding. `subject` is usually the name of a host. */
export function errorAt(at: Position, rule: string, subject: string, message: string): FindingLine {
  return { file: at.file, line: at.line, path: subject, rule, message, warning: false };
}

/** Builds a warning finding. */
export function warningAt(...finding: Parameters<typeof errorAt>): FindingLine {
  return { ...errorAt(...finding), warning: true };
}

/**
 * Validates entries and derives their workload ids. Entries that repeat a name with the same labels
 * are merged. If entries disagree about an id, none of them becomes a host.
 */
export function validateHosts(
  input: HostEntries,
  fullNames: boolean,
): { readonly hosts: readonly Host[]; readonly findings: readonly FindingLine[] } {
  const findings = [...input.findings];
  const byId = new Map<string, Host>();
  const disputed = new Set<string>();
  for (const entry of input.entries) {
    const host = validateHost(entry, fullNames, findings);
    if (host === undefined) continue;
    const first = byId.get(host.id);
    const conflict = first && describeConflict(first, host);
    if (first === undefined) {
      byId.set(host.id, host);
    } else if (conflict === undefined) {
      const addresses = usableAddresses([...first.addresses, ...host.addresses]);
      byId.set(host.id, { ...first, addresses });
      findings.push(warningAt(host, "duplicate", host.name, `merged with line ${first.line}`));
    } else {
      disputed.add(host.id);
      findings.push(errorAt(host, "duplicate", host.name, conflict));
    }
  }
  const hosts = [...byId.values()].filter(({ id }) => !disputed.has(id));
  return { hosts, findings: [...findings, ...findSharedAddresses(hosts)] };
}

function describeConflict(first: Host, second: Host): string | undefined {
  const other = first.line > 0 ? `${first.name} on line ${first.line}` : first.name;
  if (first.name.toLowerCase() !== second.name.toLowerCase()) {
    return `has the same id, ${first.id}, as ${other}; rename one or pass --full-names`;
  }
  return JSON.stringify(first.labels) === JSON.stringify(second.labels)
    ? undefined
    : `repeats ${other} with different labels; keep one`;
}

function validateHost(
  entry: HostEntry,
  fullNames: boolean,
  findings: FindingLine[],
): Host | undefined {
  const { file, line, name } = entry;
  const id = workloadIdOf(name, fullNames);
  const labels = Object.fromEntries([...entry.labels].sort(([a], [b]) => compareBytes(a, b)));
  const errors = labelProblems(labels).map(({ code, message }) =>
    errorAt(entry, code, name, message),
  );
  // The id is also the name of the host's Inventory document, which follows the label grammar.
  if (!isWorkloadId(id) || !isLabelValue(id)) {
    const rule = "1 to 63 of a-z, 0-9, _ and -, beginning and ending with a letter or digit";
    const message = name === "" ? "the host name is empty" : `a host name must be ${rule}`;
    errors.push(errorAt(entry, "host-name", name, message));
  }
  for (const address of entry.addresses) {
    if (!isReadableAddress(address)) {
      errors.push(errorAt(entry, "address", name, `"${address}" is not an IP address`));
    } else if (usableAddresses([address]).length === 0) {
      findings.push(
        warningAt(
          entry,
          "address",
          name,
          `ignored ${address}: other hosts cannot connect to this address`,
        ),
      );
    }
  }
  for (const error of errors) findings.push(error);
  if (errors.length > 0) return undefined;
  return { file, line, id, name, labels, addresses: usableAddresses(entry.addresses) };
}

/** By default the id is the first part of the name in lower case, as in `ringwall agent join`. */
function workloadIdOf(name: string, fullNames: boolean): string {
  const lower = name.toLowerCase().replace(/\.$/, "");
  if (isReadableAddress(name)) return lower.replace(/[.:]/g, "-");
  return fullNames ? lower.replaceAll(".", "-") : (lower.split(".")[0] ?? "");
}

function findSharedAddresses(hosts: readonly Host[]): FindingLine[] {
  const owners = new Map<string, string>();
  const findings: FindingLine[] = [];
  for (const host of hosts) {
    for (const address of host.addresses) {
      const owner = owners.get(address);
      if (owner === undefined) owners.set(address, host.name);
      else findings.push(warningAt(host, "address", host.name, `${owner} also has ${address}`));
    }
  }
  return findings;
}
