/** Divides a prefix into the parts that can get different verdicts. */
import {
  type AddressRange,
  formatIpNumber,
  packetCidr,
  parseIpNumber,
  rangeOf,
} from "@ringwall/addresses";
import { type Configuration, containsCidr } from "@ringwall/policy";
import { bareAddress, hostRoute, lastRoutesOf, lengthOf } from "../connections/address-classes.ts";
import { prefixesOf } from "../connections/compared-fleet.ts";
import { NEVER_LEARNED } from "../connections/name-addresses.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";

/** The addresses of a prefix that no workload has, and that all rules treat alike. */
export interface OutsidePart {
  readonly prefix: string;
  /** True if workloads or other parts have some of the prefix's addresses. */
  readonly isRest: boolean;
  /** One of the addresses. */
  readonly address: string;
}

interface Block extends AddressRange {
  readonly prefix: string;
  /** The blocks directly inside it, in ascending order. */
  readonly inner: Block[];
}

/** Returns each address in a prefix that a workload has or last had, with that workload. */
export function workloadsIn(
  fleet: FleetModel,
  prefix: string,
): { readonly id: string; readonly address: string }[] {
  return fleet.workloads.flatMap((workload) =>
    [...lastRoutesOf(workload), ...(fleet.guests.get(workload.id)?.lostRoutes ?? [])]
      .filter((route) => containsCidr(prefix, route))
      .map((route) => ({ id: workload.id, address: bareAddress(route) })),
  );
}

/** Returns the parts of a prefix that belong to no workload and to no Kubernetes Service. */
export function outsideParts(
  configuration: Configuration,
  fleet: FleetModel,
  prefix: string,
): OutsidePart[] {
  const clusterIps = [...fleet.records.values()].flatMap(({ clusterPorts }) =>
    clusterPorts.flatMap(({ addresses }) => addresses),
  );
  const taken = new Set(
    [
      ...workloadsIn(fleet, prefix).map(({ address }) => address),
      ...clusterIps,
      ...Object.keys(fleet.selectorlessServices),
    ].flatMap((address) => hostRoute(address) ?? []),
  );
  const exempt = [...new Set(fleet.exemptions.values())]
    .flatMap(({ inbound, outbound }) => [...inbound.absolute, ...outbound.absolute])
    .flatMap(({ peer }) => peer ?? []);
  const named = [prefix, ...prefixesOf(configuration), ...exempt, ...NEVER_LEARNED].map(packetCidr);
  const inside = [...new Set([...named, ...taken])].filter((each) => containsCidr(prefix, each));
  const bits = parseIpNumber(bareAddress(prefix))?.bits ?? 0;
  return nest(inside).flatMap((block) => {
    const value = taken.has(block.prefix) ? undefined : freeAddressOf(block);
    if (value === undefined) return [];
    const address = formatIpNumber({ value, bits });
    return [{ prefix: block.prefix, isRest: block.inner.length > 0, address }];
  });
}

/** Sorts prefixes of one IP version, and links each to the smallest one around it. */
function nest(prefixes: readonly string[]): Block[] {
  const blocks = prefixes
    .map((prefix): Block => {
      const { value = 0n, bits = 0 } = parseIpNumber(bareAddress(prefix)) ?? {};
      return { prefix, ...rangeOf(value, lengthOf(prefix), bits), inner: [] };
    })
    .sort((a, b) => Number(a.first - b.first) || Number(b.last - a.last));
  let around: Block[] = [];
  for (const block of blocks) {
    around = around.filter(({ last }) => last >= block.first);
    around.at(-1)?.inner.push(block);
    around.push(block);
  }
  return blocks;
}

/** Returns the middle of the widest range that no inner block covers, if there is such a range. */
function freeAddressOf({ first, last, inner }: Block): bigint | undefined {
  const starts = [first, ...inner.map((block) => block.last + 1n)];
  const widest = starts
    .map((start, at) => ({ start, size: (inner[at]?.first ?? last + 1n) - start }))
    .reduce((a, b) => (b.size > a.size ? b : a));
  return widest.size === 0n ? undefined : widest.start + widest.size / 2n;
}
