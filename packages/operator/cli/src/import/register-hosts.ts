import { type FindingLine, OperatorError } from "@ringwall/basics";
import { checkRegistryEdit } from "@ringwall/changes";
import {
  count,
  latestRevision,
  listWorkloads,
  mapParallel,
  type Operator,
  type RegistryWrite,
} from "@ringwall/client";
import { errorAt, type Host, warningAt } from "@ringwall/host-import";
import { partitionOf } from "@ringwall/streams";
import { type WorkloadRecord, WorkloadSource } from "@ringwall/wire";
import { Progress } from "../output/progress.ts";
import type { Session } from "../session.ts";

/** The outcome of registering hosts. Errors among the findings are the registrar's refusals. */
export interface Registration {
  readonly added: readonly string[];
  readonly changed: readonly string[];
  readonly same: number;
  readonly findings: readonly FindingLine[];
  readonly write: RegistryWrite;
}

interface Write {
  readonly host: Host;
  readonly existing: WorkloadRecord | undefined;
  readonly setsAddresses: boolean;
}

/**
 * Registers hosts as workloads, and writes only those that differ from the registry. Throws
 * OperatorError `refused` before any write if a host is a Kubernetes pod, if it would lose a source
 * label and `replace` is false, or if a check fails.
 */
export async function registerHosts(
  session: Session,
  hosts: readonly Host[],
  options: { readonly replace?: boolean; readonly override?: string },
): Promise<Registration> {
  const operator = await session.operator();
  const replace = options.replace === true;
  const { workloads: before, revision } = await listWorkloads(operator);
  const records = new Map(before.map((each) => [each.id, each]));
  const conflicts = hosts.flatMap((host) => findConflict(host, records.get(host.id), replace));
  if (conflicts.length > 0) {
    const message = `conflicts with ${count(conflicts.length, "workload")}; nothing was registered`;
    throw new OperatorError("refused", message, { findings: conflicts });
  }
  const findings: FindingLine[] = [];
  const writes = hosts.flatMap((host) => planWrite(host, records.get(host.id), findings));
  const edits = writes.map(({ host: { id, labels, addresses }, setsAddresses }) => ({
    id,
    labels,
    addresses: setsAddresses ? addresses : undefined,
  }));
  const draft = { records: before, written: edits, removed: [] };
  findings.push(...(await checkRegistryEdit(session, options, draft)));
  const progress = new Progress(session, "hosts");
  let done = 0;
  const revisions = await mapParallel(writes, async (write) => {
    const stored = await send(operator, write, options.override ?? "", findings);
    done += 1;
    progress.show("registering", done, writes.length);
    return stored;
  }).finally(() => progress.clear());
  const written = writes.filter((_write, index) => revisions[index] !== undefined);
  return {
    added: written.filter(({ existing }) => existing === undefined).map(({ host }) => host.id),
    changed: written.filter(({ existing }) => existing !== undefined).map(({ host }) => host.id),
    same: hosts.length - writes.length,
    findings,
    // An unchanged host counts too, so that a repeated import still waits for the first one.
    write: {
      revision: latestRevision([revision, ...revisions]),
      ids: hosts.map(({ id }) => id),
      before,
    },
  };
}

function findConflict(
  host: Host,
  existing: WorkloadRecord | undefined,
  replace: boolean,
): FindingLine[] {
  if (existing?.source === WorkloadSource.KUBERNETES) {
    return [errorAt(host, "conflict", host.id, "a Kubernetes pod has this id; rename the host")];
  }
  if (existing?.disposable !== undefined && differInLabels(existing.labels, host.labels))
    return [errorAt(host, "conflict", host.id, "is disposable, so its labels come from its token")];
  const lost = replace ? [] : missingLabels(existing?.labels ?? {}, host.labels);
  const message = `would lose ${lost.join(" ")}; confirm with --replace`;
  return lost.length === 0 ? [] : [errorAt(host, "conflict", host.id, message)];
}

/** Returns the `key=value` pairs of `labels` that `other` does not have. */
function missingLabels(labels: Host["labels"], other: Host["labels"]): string[] {
  return Object.entries(labels)
    .filter(([key, value]) => other[key] !== value)
    .map(([key, value]) => `${key}=${value}`);
}

function differInLabels(a: Host["labels"], b: Host["labels"]): boolean {
  return missingLabels(a, b).length + missingLabels(b, a).length > 0;
}

function planWrite(
  host: Host,
  existing: WorkloadRecord | undefined,
  findings: FindingLine[],
): Write[] {
  if (existing === undefined) return [{ host, existing, setsAddresses: true }];
  const unknown = host.addresses.filter((address) => !existing.addresses.includes(address));
  const differs = unknown.length > 0 || host.addresses.length !== existing.addresses.length;
  // A report replaces the whole record, so it would erase services and an agent's own addresses.
  const hasOtherSource =
    existing.source === WorkloadSource.AGENT ||
    existing.rows.length + existing.withheldRows.length > 0;
  if (hasOtherSource && unknown.length > 0) {
    const message = `ignored ${unknown.join(" ")}: an agent or another import sets this host's addresses`;
    findings.push(warningAt(host, "address", host.id, message));
  }
  const isOutdated = differs || !existing.yieldsAddresses;
  const setsAddresses = isOutdated && host.addresses.length > 0 && !hasOtherSource;
  const setsLabels = differInLabels(host.labels, existing.labels);
  return setsAddresses || setsLabels ? [{ host, existing, setsAddresses }] : [];
}

/** Sends one write and records the registrar's objections. Returns its revision, if it was stored. */
async function send(
  operator: Operator,
  write: Write,
  override: string,
  findings: FindingLine[],
): Promise<bigint | undefined> {
  const { host, existing } = write;
  const { id, labels } = host;
  const options = { partition: partitionOf(id) };
  const report = {
    id,
    labels,
    source: WorkloadSource.INVENTORY,
    addresses: [...host.addresses],
    yieldsAddresses: true,
    outbounds: existing?.outbounds ?? [],
    attributes: existing?.attributes ?? {},
    draining: existing?.draining ?? false,
    override,
  };
  const { error, problems, revision } = write.setsAddresses
    ? await operator.call("workload.report", report, options)
    : {
        ...(await operator.call("workload.admit", { id, labels, override }, options)),
        problems: [],
      };
  for (const { code, message, refused } of problems) {
    findings.push((refused ? errorAt : warningAt)(host, code, id, message));
  }
  if (error !== undefined) findings.push(errorAt(host, error.code, id, error.message));
  return error === undefined ? revision : undefined;
}
