import { hostRoute } from "@ringwall/analysis";
import {
  type Configuration,
  differOnlyInQuarantineLabels,
  FORENSICS_LABEL,
  findQuarantines,
  hasStandardRulesets,
  type InventorySpec,
  isQuarantineChange,
  pathOf,
  QUARANTINE_LABEL,
  quarantineKey,
  quarantineKeyOfPath,
  type StoredQuarantine,
  visibleAddresses,
  type WorkloadSpec,
} from "@ringwall/policy";
import type { TreeChange } from "@ringwall/streams";
import type { CommitRequest } from "@ringwall/wire";
import { changedPaths } from "../permissions.ts";

/** A proposed commit, with the configurations before and after it. */
export interface CommitEffect {
  readonly request: CommitRequest;
  readonly change: TreeChange;
  readonly before: Configuration;
  readonly after: Configuration;
  readonly workloads: readonly WorkloadSpec[];
}

/**
 * True if a commit makes, alters or releases quarantines as `ringwall quarantine` does, and does
 * nothing else. The guards let such a commit pass, so its content decides, and not its files' names.
 */
export function isOnlyQuarantine(commit: CommitEffect): boolean {
  const { request, change, before, after, workloads } = commit;
  const paths = changedPaths(change);
  if (request.ledgerSha256.length > 0 || !isQuarantineChange(paths)) return false;
  const hosts = new Set<string>();
  const forensics = new Set<string>();
  const [then, now] = [quarantinesByKey(before), quarantinesByKey(after)];
  for (const key of new Set(paths.flatMap((path) => quarantineKeyOfPath(path) ?? []))) {
    const [was, is] = [then.get(key), now.get(key)];
    const quarantine = is ?? was;
    if (quarantine === undefined) return false;
    if (countRulesets(before, key) !== (was?.rulesets.length ?? 0)) return false;
    if (countRulesets(after, key) !== (is?.rulesets.length ?? 0)) return false;
    if (is && !(hasStandardRulesets(is) && deniesOwnAddresses(is, was, workloads))) return false;
    hosts.add(quarantine.workload);
    for (const each of [was, is]) for (const id of each?.allowedWorkloads ?? []) forensics.add(id);
  }
  const [oldUnits, newUnits] = [unitsByPath(before), unitsByPath(after)];
  const isQuarantineEdit = (path: string): boolean => {
    const [was, is] = [oldUnits.get(path), newUnits.get(path)];
    const id = (is ?? was)?.workload ?? "";
    if (!hosts.has(id)) return forensics.has(id) && differOnlyInForensicsLabel(was, is);
    return differOnlyInQuarantineLabels(was, is, { ignoreMode: now.has(quarantineKey(id)) });
  };
  return (
    request.weakens.every((id) => hosts.has(id)) &&
    paths.filter((path) => quarantineKeyOfPath(path) === undefined).every(isQuarantineEdit)
  );
}

/** Leaves out rulesets that are named like a quarantine's, but whose workload has no label. */
function quarantinesByKey(configuration: Configuration): Map<string, StoredQuarantine> {
  const labels = new Set(configuration.inventory.map(({ labels }) => labels?.[QUARANTINE_LABEL]));
  return new Map(
    findQuarantines(configuration)
      .map((each) => [quarantineKey(each.workload), each] as const)
      .filter(([key]) => labels.has(key)),
  );
}

function countRulesets({ rulesets }: Configuration, key: string): number {
  return rulesets.filter((spec) => quarantineKeyOfPath(pathOf({ kind: "Ruleset", spec })) === key)
    .length;
}

function unitsByPath({ inventory }: Configuration): Map<string, InventorySpec> {
  return new Map(inventory.map((spec) => [pathOf({ kind: "Inventory", spec }), spec]));
}

/**
 * A host can drop an address while its quarantine is on the way. So a single address that no
 * workload has counts as its own.
 */
function deniesOwnAddresses(
  { workload, addresses }: StoredQuarantine,
  former: StoredQuarantine | undefined,
  workloads: readonly WorkloadSpec[],
): boolean {
  const prefixesOf = (spec: WorkloadSpec) => visibleAddresses(spec).map(hostRoute);
  const host = workloads.find(({ id }) => id === workload);
  const known = new Set([...(former?.addresses ?? []), ...(host ? prefixesOf(host) : [])]);
  const others = addresses.filter((prefix) => !known.has(prefix));
  if (others.length === 0) return true;
  const taken = new Set(workloads.flatMap(prefixesOf));
  return host !== undefined && others.every((each) => hostRoute(each) === each && !taken.has(each));
}

function differOnlyInForensicsLabel(
  was: InventorySpec | undefined,
  is: InventorySpec | undefined,
): boolean {
  const restOf = (unit: InventorySpec | undefined) => {
    const labels = Object.entries(unit?.labels ?? {}).filter(([key]) => key !== FORENSICS_LABEL);
    return JSON.stringify([labels, unit?.mode]);
  };
  return restOf(was) === restOf(is) && differOnlyInQuarantineLabels(was, is);
}
