/** Finds the remote ends of recorded flows in today's fleet. */
import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { hostRoute, privateRoutesOf, routesOf } from "./address-classes.ts";
import { ComparedFleet } from "./compared-fleet.ts";
import type { FleetExemptions } from "./exemption-rules.ts";

/** The remote end of a recorded flow: its source, or its destination if the flow is outbound. */
export interface RecordedCaller {
  /** Canonical prefix: a host route, or a shorter prefix if the exact address was not kept. */
  readonly source: string;
  /** The workloads that had the address at the time, with the labels they had then. */
  readonly holders: readonly Pick<WorkloadSpec, "id" | "labels">[];
  /** True if the source may have been something other than a workload. */
  readonly mayBeNonWorkload: boolean;
  /** The recorded names of a destination. Never empty. */
  readonly names?: readonly string[] | undefined;
}

/** A registered workload, or a stand-in for a deleted one that recorded flows. */
export interface RecordingWorkload extends WorkloadSpec {
  /** As the remote end of a flow, a deleted workload has the labels that were recorded with that flow. */
  readonly isDeleted?: true;
}

/** The callers' places in a fleet that has placeholders for the removed ones. */
export interface PlacedCallers {
  readonly fleet: ComparedFleet;
  /** The address classes of each caller. */
  readonly members: readonly (readonly number[])[];
  /** Returns the effective labels by which the rules match one of the callers' holders. */
  labelsOf(holder: Pick<WorkloadSpec, "id" | "labels">): WorkloadSpec["labels"];
}

/** Finds each caller in the fleet. Throws FleetTooLargeError. */
export function placeCallers(
  before: Configuration,
  after: Configuration,
  workloads: readonly RecordingWorkload[],
  callers: readonly RecordedCaller[],
  weakened: readonly string[],
  exemptions?: FleetExemptions,
): PlacedCallers {
  const present = new Map<string, number>();
  for (const [at, { id, isDeleted }] of workloads.entries()) if (!isDeleted) present.set(id, at);
  const removed = new PlaceholderWorkloads(workloads.length);
  const indexOf = (holder: Pick<WorkloadSpec, "id" | "labels">): number =>
    present.get(holder.id) ?? removed.indexOf(holder);
  const holderIndexes = callers.map(({ holders }) => holders.map(indexOf));
  // A guest's call to its host's bridge is decided like one to that host's other addresses.
  const routes = workloads.map((spec) => {
    const hidden = privateRoutesOf(spec);
    return routesOf(spec).filter((route) => !hidden.includes(route));
  });
  const former = callers.flatMap(({ source }, at) =>
    (isHostRoute(source) ? (holderIndexes[at] ?? []) : [])
      .filter((holder) => routesFor(source, routes[holder]).length === 0)
      .map((holder) => ({ route: source, holder })),
  );
  const withPlaceholders = [...workloads, ...removed.list];
  const fleet = new ComparedFleet(before, after, withPlaceholders, {
    weakened,
    former,
    exemptions,
  });
  const members = callers.map((caller, at) =>
    membersOf(fleet, caller, holderIndexes[at] ?? [], workloads, routes),
  );
  return { fleet, members, labelsOf: (holder) => fleet.labels[indexOf(holder)] ?? holder.labels };
}

/** Returns every address class that a recorded source may belong to today. */
function membersOf(
  { classes, profileOf }: ComparedFleet,
  { source, mayBeNonWorkload }: RecordedCaller,
  places: readonly number[],
  workloads: readonly WorkloadSpec[],
  routesAt: readonly (readonly string[])[],
): readonly number[] {
  if (!isHostRoute(source)) return classes.ofPrefix(source);
  const members = places.flatMap((place) => {
    const routes = routesFor(source, routesAt[place]);
    const holder = workloads[place];
    return holder === undefined || routes.length === 0
      ? classes.ofFormer(source, profileOf[place] ?? 0)
      : routes.flatMap((route) => classes.ofAssigned(holder, route));
  });
  const unregistered = mayBeNonWorkload
    ? [...classes.ofUnassigned(source), ...classes.ofAddress(source)]
    : [];
  return [...new Set([...members, ...unregistered])];
}

/**
 * Placeholder workloads for removed sources. They have labels for rules to match, but no addresses.
 */
class PlaceholderWorkloads {
  readonly list: WorkloadSpec[] = [];
  readonly #first: number;
  readonly #places = new Map<string, number>();

  constructor(first: number) {
    this.#first = first;
  }

  /** Returns the placeholder's index. Placeholders are numbered after the registered workloads. */
  indexOf({ id, labels }: Pick<WorkloadSpec, "id" | "labels">): number {
    const key = JSON.stringify([id, labels]);
    const known = this.#places.get(key);
    if (known !== undefined) return known;
    const place = this.#first + this.list.length;
    this.list.push(placeholder({ id, labels }));
    this.#places.set(key, place);
    return place;
  }
}

/** Returns a stand-in for a workload that is no longer registered. */
export function placeholder({
  id,
  labels,
}: Pick<WorkloadSpec, "id" | "labels">): RecordingWorkload {
  const nothing = { addresses: [], rows: [], outbounds: [] };
  return { id, labels, ...nothing, presence: "expired", enforced: false, isDeleted: true };
}

function isHostRoute(source: string): boolean {
  return hostRoute(source) === source;
}

/**
 * Returns a workload's current source addresses: the recorded one if the workload still has it,
 * otherwise all of its addresses in the same family.
 */
function routesFor(source: string, routes: readonly string[] = []): readonly string[] {
  if (routes.includes(source)) return [source];
  return routes.filter((route) => route.includes(":") === source.includes(":"));
}
