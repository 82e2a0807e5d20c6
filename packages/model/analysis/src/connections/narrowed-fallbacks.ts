/** Finds the rules and changes that can lock an administrator out. */
import type { Configuration, PortRange, WorkloadSpec } from "@ringwall/policy";
import { RuleDirection } from "@ringwall/wire";
import { exemptRanges } from "../fleet/fleet-model.ts";
import { ComparedFleet, type RuleGroup } from "./compared-fleet.ts";
import type { FleetExemptions } from "./exemption-rules.ts";
import { intersectGrants } from "./grants.ts";
import { narrowChange } from "./narrow-change.ts";
import { subtractGrants } from "./sweep-ports.ts";

const direction = RuleDirection.INBOUND;

/** Fallback ports that some hosts close to at least one source. */
export interface NarrowedFallback {
  readonly ports: readonly PortRange[];
  readonly workloads: readonly string[];
}

/**
 * Returns the fallback ports that accept fewer sources after a change, on the hosts that are enforced
 * then. A port counts whether the fallback or a rule has kept it open. Throws FleetTooLargeError.
 */
export function narrowedFallbacks(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
  exemptions: FleetExemptions,
  weakened: readonly string[] = [],
): NarrowedFallback[] {
  const fleet = new ComparedFleet(...narrowChange(before, after, workloads), {
    weakened,
    exemptions,
  });
  return lostPorts(fleet, fleet.ruleGroups().filter(fleet.touchedGroups(direction)));
}

/** Returns the fallback ports that enforced hosts close to at least one source. Throws FleetTooLargeError. */
export function restrictedFallbacks(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  exemptions: FleetExemptions,
): NarrowedFallback[] {
  const fleet = new ComparedFleet(undefined, configuration, workloads, { exemptions });
  return lostPorts(
    fleet,
    fleet.ruleGroups().map((group) => ({ ...group, was: false })),
  );
}

function lostPorts(fleet: ComparedFleet, groups: readonly RuleGroup[]): NarrowedFallback[] {
  return groups.flatMap((group) => {
    const fallback = fleet.profiles[group.profile]?.exemptions?.inbound.fallback ?? [];
    if (!group.is || fallback.length === 0) return [];
    const watched = exemptRanges(fallback).map((range) => ({
      ...range,
      peers: fleet.classes.all,
    }));
    const ports = [undefined, ...fleet.patterns(group, direction)].flatMap((condition) => {
      const { older, newer } = fleet.allowed(group, direction, condition);
      return [...subtractGrants(intersectGrants(watched, older), newer).values()].flat();
    });
    return ports.length === 0 ? [] : [{ ports, workloads: group.ids }];
  });
}
