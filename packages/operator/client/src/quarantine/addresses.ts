/** Which addresses a quarantine records, who else holds them, and how one is freed. */

import { addressBits } from "@ringwall/addresses";
import { OperatorError } from "@ringwall/basics";
import {
  Isolation,
  isAddress,
  isCidr,
  type Quarantine,
  visibleAddresses,
  type WorkloadSpec,
} from "@ringwall/policy";
import { normalizeCidr } from "@ringwall/rendered";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { formatIdList } from "../text/id-list.ts";

type Fleet = Pick<FleetSnapshot, "workloads">;

/** A denied address that other workloads hold, which cuts them off at that address. */
export interface SharedAddress {
  readonly address: string;
  readonly workloads: readonly string[];
  /** The workload whose quarantine denies the address. */
  readonly quarantine: string;
  /** True if that workload reports the address too, so that it cannot be freed. */
  readonly reported: boolean;
}

/**
 * Returns a function that lists the host prefixes to record for a workload. A container bridge's
 * address is left out only if a host outside `quarantined` has the same one, so a compromised host
 * cannot hide its real address by marking it. A guest's local addresses are left out too, because other
 * hosts have guests there. The quarantine's selector denies them on the guest's own host.
 */
export function addressRecorder(
  { workloads }: Fleet,
  quarantined: ReadonlySet<string>,
): (spec: WorkloadSpec) => string[] {
  const common = new Set(
    workloads.flatMap(({ workload: { id, bridgeAddresses = [] } }) =>
      quarantined.has(id) ? [] : bridgeAddresses,
    ),
  );
  return (spec) =>
    visibleAddresses(spec)
      .filter((address) => !(common.has(address) && spec.bridgeAddresses?.includes(address)))
      .map(normalizeCidr);
}

/** Returns the host prefixes that a quarantine denies because its workload reports them now. */
function reportedPrefixes({ workloads }: Fleet, quarantine: Quarantine): ReadonlySet<string> {
  const specOf = (id: string) => workloads.find(({ workload }) => workload.id === id)?.workload;
  return new Isolation([{ ...quarantine, addresses: [] }], specOf).addresses;
}

/** Returns the denied addresses that workloads outside these quarantines hold. */
export function findSharedAddresses(
  fleet: Fleet,
  quarantines: readonly Quarantine[],
): SharedAddress[] {
  const hosts = new Set(quarantines.map(({ workload }) => workload));
  const holders = Map.groupBy(
    fleet.workloads.flatMap(({ workload: { id, addresses } }) =>
      hosts.has(id) ? [] : addresses.map((address) => ({ id, address })),
    ),
    ({ address }) => normalizeCidr(address),
  );
  return quarantines.flatMap((quarantine) => {
    const reported = reportedPrefixes(fleet, quarantine);
    return [...new Set([...quarantine.addresses, ...reported])]
      .filter((prefix) => holders.has(prefix))
      .map((prefix) => ({
        address: prefix.replace(/\/\d+$/, ""),
        workloads: holders.get(prefix)?.map(({ id }) => id) ?? [],
        quarantine: quarantine.workload,
        reported: reported.has(prefix),
      }));
  });
}

/** Parses a value of `--free` into a host prefix. Throws OperatorError `usage`. */
export function readFreedAddress(text: string): string {
  const prefix = normalizeCidr(text);
  const isSingle = prefix.endsWith(`/${addressBits(prefix)}`);
  if ((isAddress(text) || isCidr(text)) && isSingle) return prefix;
  throw new OperatorError("usage", `--free ${text}: write one address, such as 10.0.0.100`);
}

/**
 * Returns a quarantine without some of its recorded addresses. Throws OperatorError `refused` for
 * one that the workload still reports, because it would pass its peers' rules from that address.
 */
export function withoutAddresses(
  fleet: Fleet,
  quarantine: Quarantine,
  prefixes: readonly string[],
): Quarantine {
  const { workload, addresses } = quarantine;
  const reported = reportedPrefixes(fleet, quarantine);
  for (const prefix of prefixes) {
    if (reported.has(prefix)) {
      throw new OperatorError(
        "refused",
        `${workload} still reports ${prefix}; nothing was written`,
        {
          lines: [
            "Remove the address from that host, and repeat this command. If the host is",
            "down, deregister it first. Its quarantine stays in force.",
          ],
          hint: `for a host that is down: ringwall workload deregister ${workload}`,
        },
      );
    }
    if (!addresses.includes(prefix)) {
      const message = `the quarantine of ${workload} does not deny ${prefix}; nothing was written`;
      throw new OperatorError("refused", message, {
        hint: `it denies ${formatIdList(addresses) || "no recorded address"}`,
      });
    }
  }
  return { ...quarantine, addresses: addresses.filter((each) => !prefixes.includes(each)) };
}
