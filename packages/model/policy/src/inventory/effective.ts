import { compareBytes } from "@ringwall/byte-order";
import { matches } from "@ringwall/labels";
import { callerInbounds, clusterOutbounds, clusterRoutesOf } from "@ringwall/routes";
import { isHostedPod } from "../cluster/services.ts";
import {
  type Grants,
  grantedLabels,
  grantsOnHost,
  isWithdrawn,
  mayHostContainers,
  NO_GRANTS,
  sortedContainers,
  withinGrants,
} from "../containers/grants.ts";
import type { Configuration, InventorySpec, ModeName, WorkloadSpec } from "../model.ts";

type Labels = Readonly<Record<string, string>>;

/** Where a label, a mode or an outbound comes from. */
export type Origin =
  | { readonly kind: "registry" }
  | { readonly kind: "inventory"; readonly unit: string }
  | { readonly kind: "containers"; readonly unit: string }
  /** No unit sets a mode: visibility. */
  | { readonly kind: "default" }
  /** The workload stays enforced, whatever units say, because no commit has weakened it. */
  | { readonly kind: "kept" };

/** A workload with inventory units applied. */
export interface EffectiveWorkload {
  /** For a container guest, only what its grants cover. */
  readonly workload: WorkloadSpec;
  /** Set for a container guest that no document admits on its host. */
  readonly isWithdrawn?: true;
  /** Source labels, overlaid by grants and inventory units; keys in byte order. */
  readonly labels: Labels;
  /** Where each of those labels comes from. */
  readonly labelOrigins: Readonly<Record<string, Origin>>;
  readonly mode: ModeName;
  readonly modeOrigin: Origin;
  /** The mode that inventory units declare, or undefined if none sets one. */
  readonly declaredMode: ModeName | undefined;
  /** Outbound services in byte order: the declared ones, and a pod's from routes with `clusterIP`. */
  readonly outbounds: readonly string[];
}

const STRICTNESS: Readonly<Record<ModeName, number>> = {
  visibility: 0,
  simulation: 1,
  enforced: 2,
};

/** Inventory units ready for lookup: build it once for many workloads. */
export interface InventoryIndex {
  readonly own: ReadonlyMap<string, InventorySpec>;
  /** Selector units in byte order of their names. */
  readonly selecting: readonly InventorySpec[];
  /** The routes that add outbounds to pods. */
  readonly clusterRoutes?: Configuration["routes"];
  /** The Containers documents of each project. */
  readonly containers: ReadonlyMap<string, Grants>;
  readonly findHost: HostLookup;
}

/** Returns the registered workload with an id. */
export type HostLookup = (id: string) => WorkloadSpec | undefined;

/** Returns a lookup of a fleet's hosts. A fleet without containers never pays for its index. */
export function hostLookup(fleet: readonly WorkloadSpec[]): HostLookup {
  let hosts: ReadonlyMap<string, WorkloadSpec> | undefined;
  return (id) => {
    hosts ??= new Map(fleet.filter(mayHostContainers).map((spec) => [spec.id, spec]));
    return hosts.get(id);
  };
}

/**
 * Indexes inventory units. If two units name the same workload, the lowest name wins. A container
 * guest has a grant only if `findHost` knows its host.
 */
export function indexInventory(
  configuration: Configuration,
  findHost: HostLookup = () => undefined,
): InventoryIndex {
  const sorted = [...configuration.inventory].sort((a, b) => compareBytes(a.name, b.name));
  const own = new Map<string, InventorySpec>();
  for (const unit of sorted) {
    if (unit.workload !== undefined && !own.has(unit.workload)) own.set(unit.workload, unit);
  }
  const selecting = sorted.filter((unit) => unit.workload === undefined);
  const clusterRoutes = clusterRoutesOf(configuration.routes).filter(({ followed }) => !followed);
  const containers = Map.groupBy(sortedContainers(configuration), ({ project }) => project);
  return { own, selecting, clusterRoutes, containers, findHost };
}

function grantsOf(index: InventoryIndex, { container, host = "" }: WorkloadSpec): Grants {
  const documents = container && index.containers.get(container.project);
  const spec = documents && index.findHost(host);
  if (documents === undefined || spec === undefined || !mayHostContainers(spec)) return NO_GRANTS;
  const { own, base, units } = unitsOf(index, spec);
  return grantsOnHost(documents, overlaidLabels(base, own, units));
}

/** The inventory units that apply to one workload. `own` is the unit that names its id. */
interface ApplicableUnits {
  readonly own: InventorySpec | undefined;
  readonly grants: Grants;
  /** Source labels and those of the grants, overlaid by those of the own unit. */
  readonly base: Labels;
  /** Selector units that match `base`, in byte order of their names. */
  readonly units: readonly InventorySpec[];
}

/**
 * Finds the inventory units that apply to a workload. Selector units are matched against its source
 * labels overlaid by its own unit, so a label set by one selector unit never makes another one
 * match.
 */
export function unitsOf(index: InventoryIndex, workload: WorkloadSpec): ApplicableUnits {
  const own = index.own.get(workload.id);
  const grants = grantsOf(index, workload);
  const labels = grantedLabels(workload.labels, grants);
  const base = own?.labels === undefined ? labels : { ...labels, ...own.labels };
  const units = index.selecting.filter((unit) => matches(unit.selector, base));
  return { own, grants, base, units };
}

/**
 * Applies inventory units to one workload. Its own unit takes precedence. Among selector units, the
 * lowest name wins for each label, and the strictest mode wins.
 */
export function effectiveWorkload(
  index: InventoryIndex,
  workload: WorkloadSpec,
): EffectiveWorkload {
  const { own, grants, base, units } = unitsOf(index, workload);
  const applicable = own === undefined ? units : [own, ...units];
  const origins: [string, Origin][] = Object.keys(workload.labels).map((key) => [key, REGISTRY]);
  for (const { name: unit, labels: set = {} } of grants.toReversed()) {
    for (const key of Object.keys(set)) origins.push([key, { kind: "containers", unit }]);
  }
  for (const { name: unit, labels: set = {} } of applicable.toReversed()) {
    for (const key of Object.keys(set)) origins.push([key, { kind: "inventory", unit }]);
  }
  const labels = sortByKey(overlaidLabels(base, own, units));
  const { clusterRoutes = [] } = index;
  const routed =
    clusterRoutes.length > 0 && isHostedPod(workload)
      ? clusterOutbounds(clusterRoutes, callerInbounds(labels, workload.rows))
      : NOTHING;
  return {
    workload: withinGrants(workload, grants),
    ...(isWithdrawn(workload, grants) && { isWithdrawn: true }),
    labels,
    labelOrigins: sortByKey(Object.fromEntries(origins)),
    ...effectiveMode(workload, own, units, grants),
    outbounds: sortedUnion([
      workload.outbounds,
      routed,
      ...[...applicable, ...grants].map((unit) => unit.outbounds ?? []),
    ]),
  };
}

/** Applies inventory units to every workload, preserving order. `fleet` must have their hosts. */
export function effectiveWorkloads(
  configuration: Configuration,
  workloads: Iterable<WorkloadSpec>,
  fleet?: readonly WorkloadSpec[],
): EffectiveWorkload[] {
  const all = [...workloads];
  const index = indexInventory(configuration, hostLookup(fleet ?? all));
  return all.map((workload) => effectiveWorkload(index, workload));
}

/** The effective mode and labels of a workload. */
export type WorkloadRole = Pick<EffectiveWorkload, "mode" | "labels" | "isWithdrawn">;

/**
 * Returns each workload's mode and labels, preserving order. Like `effectiveWorkloads`, but without
 * origins or sorted keys, which is several times cheaper on a large fleet.
 */
export function workloadRoles(
  configuration: Configuration,
  workloads: Iterable<WorkloadSpec>,
): WorkloadRole[] {
  const all = [...workloads];
  const index = indexInventory(configuration, hostLookup(all));
  return all.map((workload) => {
    const { own, grants, base, units } = unitsOf(index, workload);
    const { mode } = effectiveMode(workload, own, units, grants);
    const labels = overlaidLabels(base, own, units);
    return isWithdrawn(workload, grants) ? { mode, labels, isWithdrawn: true } : { mode, labels };
  });
}

/** Base labels overlaid by the selector units that match them; the same object if none sets any. */
export function overlaidLabels(
  base: Labels,
  own: InventorySpec | undefined,
  units: readonly InventorySpec[],
): Labels {
  const setting = units.flatMap(({ labels }) => (labels === undefined ? [] : [labels]));
  return setting.length === 0
    ? base
    : Object.fromEntries(
        [base, ...setting.toReversed(), own?.labels ?? {}].flatMap((labels) =>
          Object.entries(labels),
        ),
      );
}

/** Computes a workload's mode from its own unit, the matching selector units and its grants. */
export function effectiveMode(
  workload: Pick<WorkloadSpec, "enforced">,
  own: InventorySpec | undefined,
  units: readonly InventorySpec[],
  grants: Grants = NO_GRANTS,
): Pick<EffectiveWorkload, "mode" | "modeOrigin" | "declaredMode"> {
  const applicable = own?.mode === undefined ? [...units, ...grants] : [own];
  let mode: ModeName | undefined;
  let modeOrigin: Origin = { kind: "default" };
  for (const unit of applicable) {
    if (
      unit.mode !== undefined &&
      (mode === undefined || STRICTNESS[unit.mode] > STRICTNESS[mode])
    ) {
      mode = unit.mode;
      modeOrigin = { kind: "project" in unit ? "containers" : "inventory", unit: unit.name };
    }
  }
  if (workload.enforced && mode !== "enforced") {
    return { mode: "enforced", modeOrigin: { kind: "kept" }, declaredMode: mode };
  }
  return { mode: mode ?? "visibility", modeOrigin, declaredMode: mode };
}

function sortedUnion(lists: readonly (readonly string[])[]): readonly string[] {
  const filled = lists.filter((list) => list.length > 0);
  return filled.length === 0 ? NOTHING : [...new Set(filled.flat())].sort(compareBytes);
}

function sortByKey<Value>(record: Readonly<Record<string, Value>>): Record<string, Value> {
  return Object.fromEntries(Object.entries(record).sort(([a], [b]) => compareBytes(a, b)));
}

const NOTHING: readonly string[] = [];
const REGISTRY: Origin = { kind: "registry" };
