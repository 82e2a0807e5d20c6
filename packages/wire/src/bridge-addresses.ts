/**
 * The key in `InventoryReport.attributes` that lists, separated by commas, those of a host's
 * addresses that belong to a bridge for its own containers or virtual machines.
 */
const BRIDGE_ADDRESSES_ATTRIBUTE = "bridge_addresses";

/** A registrar refuses a whole report if one attribute is longer. */
const MAX_ATTRIBUTE_LENGTH = 1_024;

/** Returns the attributes that mark bare addresses as bridge addresses, as many as fit. */
export function bridgeAttributes(addresses: readonly string[]): Record<string, string> {
  if (addresses.length === 0) return {};
  const text = `${addresses.join(",")},`;
  return {
    [BRIDGE_ADDRESSES_ATTRIBUTE]: text.slice(0, text.lastIndexOf(",", MAX_ATTRIBUTE_LENGTH)),
  };
}

/** Returns the addresses that a workload's attributes mark as bridge addresses. */
export function readBridgeAddresses(attributes: Readonly<Record<string, string>>): string[] {
  return attributes[BRIDGE_ADDRESSES_ATTRIBUTE]?.split(",") ?? [];
}
