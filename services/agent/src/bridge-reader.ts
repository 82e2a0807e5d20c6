import { containsCidr } from "@ringwall/addresses";
import { createSubnetReader, isInPool, parseRoutedPool } from "@ringwall/agent";
import { createBridgeAddressFilter } from "@ringwall/host-network";
import type { HostBridges } from "@ringwall/wire";
import type { AgentOptions } from "./options.ts";

/** Describes the host's bridges, given the addresses that it reports. */
export type ReadBridges = (reported: readonly string[]) => Promise<HostBridges>;

/** With `--addresses`, every reported address counts as one that other machines see. */
export function createBridgeReader({ addresses, backend, routed }: AgentOptions): ReadBridges {
  const onBridges = createBridgeAddressFilter();
  const readSubnets =
    backend === "nftables" ? createSubnetReader(parseRoutedPool(routed)) : undefined;
  return async (reported) => {
    const inner = addresses.trim() === "" ? onBridges(reported) : [];
    const outer = reported
      .map((cidr) => cidr.replace(/\/\d+$/, ""))
      .filter((each) => !inner.includes(each));
    const subnets = (await readSubnets?.()) ?? { private: [], routed: [] };
    return {
      addresses: inner,
      routed: inner.filter((address) => isInPool(subnets.routed, address)),
      subnets: subnets.private.filter(
        (subnet) => !outer.some((each) => containsCidr(subnet, each)),
      ),
    };
  };
}
