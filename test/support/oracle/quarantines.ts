import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { bareAddressText } from "./addresses.ts";

/** The quarantined workloads' ids, and the bare addresses that every workload denies. */
export interface Quarantined {
  readonly ids: readonly string[];
  readonly addresses: readonly (string | undefined)[];
}

/** Reads the quarantines of workloads whose ids are short enough to appear in a ruleset's name. */
export function quarantinedOf(
  { rulesets }: Configuration,
  workloads: readonly WorkloadSpec[],
): Quarantined {
  const found = rulesets.filter(
    ({ name }) =>
      name.startsWith("quarantine.") && rulesets.some((other) => other.name === `${name}.host`),
  );
  const ids = found.map(({ name }) => name.slice("quarantine.".length));
  const recorded = found
    .flatMap(({ rules }) => rules?.[0]?.peers ?? [])
    .flatMap(({ cidr }) => cidr?.split("/")[0] ?? []);
  const reported = workloads
    .filter(({ id }) => ids.includes(id))
    .flatMap((workload) =>
      withoutBridges(workload).addresses.filter(
        (each) => !workload.local?.addresses.includes(each),
      ),
    );
  return { ids, addresses: [...recorded, ...reported].map(bareAddressText) };
}

/** Returns a workload without the addresses of its container bridges. */
export function withoutBridges(workload: WorkloadSpec): WorkloadSpec {
  const { addresses, bridgeAddresses = [] } = workload;
  return { ...workload, addresses: addresses.filter((each) => !bridgeAddresses.includes(each)) };
}
