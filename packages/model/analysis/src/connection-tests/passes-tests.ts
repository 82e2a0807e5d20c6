import { packetCidr } from "@ringwall/addresses";
import { type Configuration, containsCidr, type WorkloadSpec } from "@ringwall/policy";
import {
  effectiveLabels,
  filterFleet,
  labelFilter,
  rulesetFilter,
} from "../connections/selector-filters.ts";
import { failedTests } from "./failed-tests.ts";

/** Each prefix is compared with every address, so more of them cost more than a full evaluation. */
const PREFIXES_MAX = 4;

/**
 * Runs the connection tests on only the workloads that they name and those workloads' rulesets. If it
 * returns true, `failedTests` finds nothing by the rules alone. False proves nothing: the other
 * workloads' addresses count as outside the fleet here. Throws FleetTooLargeError.
 */
export function surelyPassesTests(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
): boolean {
  const narrowed = narrowToTests(configuration, workloads);
  return narrowed !== undefined && failedTests(...narrowed).length === 0;
}

/** Returns the input of `surelyPassesTests`. Undefined if cutting it down would not pay. */
export function narrowToTests(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
): [Configuration, WorkloadSpec[]] | undefined {
  const tests = (configuration.connectionTests ?? []).flatMap((document) => document.tests);
  const parties = tests.flatMap(({ from, to }) => [from, to]);
  const prefixes = [...new Set(parties.flatMap(({ cidr }) => cidr ?? []))];
  if (prefixes.length > PREFIXES_MAX) return undefined;
  const ids = new Set(parties.map(({ workload }) => workload));
  const isSelected = labelFilter(
    parties.flatMap((party) => (party.workloads ? [party.workloads] : [])),
  );
  const labels = effectiveLabels(configuration, workloads);
  // An expired workload's address is outside the fleet, but deny and pass rules still select it.
  const isNamed = ({ id, presence }: WorkloadSpec, at: number) =>
    ids.has(id) || isSelected(labels[at]) || presence === "expired";
  // Rules match an address by the labels of every workload that has it.
  const routes = new Set(
    workloads.filter(isNamed).flatMap(({ addresses }) => addresses.map(packetCidr)),
  );
  const isTested = (route: string) =>
    routes.has(route) || prefixes.some((prefix) => containsCidr(prefix, route));
  const isKept = workloads.map(
    (each, at) => isNamed(each, at) || each.addresses.map(packetCidr).some(isTested),
  );
  const rulesets = configuration.rulesets.filter(
    rulesetFilter(labels.filter((_, at) => isKept[at])),
  );
  return [{ ...configuration, rulesets }, filterFleet(workloads, (at) => isKept[at] === true)];
}
