/** Finds the fallback ports that are open on each host, which a matrix's cells do not show. */
import type { Configuration, PortRange, WorkloadSpec } from "@ringwall/policy";
import { decide, distinctPortRanges } from "@ringwall/rendered/decide";
import { RuleAction, RuleDirection } from "@ringwall/wire";
import { originLabel } from "../explain/explanation.ts";
import { exemptRanges } from "../fleet/fleet-model.ts";
import type { Callers } from "./address-classes.ts";
import { EMPTY } from "./bit-set.ts";
import { ComparedFleet } from "./compared-fleet.ts";
import { exemptionListOf, type FleetExemptions, onlyFallbacks } from "./exemption-rules.ts";

/** A port that some hosts leave open only because no rule lists it. */
export interface OpenFallback {
  readonly port: PortRange;
  readonly workloads: readonly string[];
  /** Present if deny rules close it to some sources. */
  readonly denied?: { readonly rules: readonly string[]; readonly callers: Callers };
}

/** Lists the open fallback ports of a fleet, whatever the modes. Throws FleetTooLargeError. */
export function openFallbacks(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  exemptions: FleetExemptions,
): OpenFallback[] {
  if (!workloads.some(({ id }) => exemptions.get(id)?.inbound.fallback.length)) return [];
  const { after, classes, profileOf } = new ComparedFleet(undefined, configuration, workloads, {
    exemptions: onlyFallbacks(exemptions),
  });
  const direction = RuleDirection.INBOUND;
  const hosts = Map.groupBy(workloads, (_, at) => profileOf[at] ?? 0);
  return [...after.exemptProfiles(direction).values()].flat().flatMap((profile) => {
    const rules = after.rulesOf(profile, direction);
    const ids = hosts.get(profile)?.map(({ id }) => id) ?? [];
    const ports = exemptRanges(rules.filter(exemptionListOf)).flatMap(({ protocol, ...span }) =>
      distinctPortRanges(rules, protocol)
        .filter(({ start, end }) => span.start <= start && end <= span.end)
        .map((part) => ({ protocol, ...part })),
    );
    return ports.flatMap((port): OpenFallback[] => {
      const traffic = { direction, protocol: port.protocol, port: port.start };
      const { steps, allowed } = decide(rules, traffic, classes.all, (rule) =>
        after.rules.peersOf(rule),
      );
      if (!steps.some(({ rule }) => exemptionListOf(rule))) return [];
      const others = classes.all & ~allowed;
      if (others === EMPTY) return [{ port, workloads: ids }];
      const denies = steps.flatMap(({ rule: { action, origin } }) =>
        action === RuleAction.DENY && origin ? originLabel(origin) : [],
      );
      return [
        { port, workloads: ids, denied: { rules: denies, callers: classes.callers(others) } },
      ];
    });
  });
}
