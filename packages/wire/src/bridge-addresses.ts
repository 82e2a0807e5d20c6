type Attributes = Readonly<Record<string, string>>;

/** What a host reports about the bridges for its own containers or virtual machines. */
export interface HostBridges {
  /** The host's bare addresses on them. */
  readonly addresses: readonly string[];
  /** Those of `addresses` whose subnets other machines route to. */
  readonly routed: readonly string[];
  /** The subnets of the other bridges, as canonical CIDRs. Only the host and its guests see them. */
  readonly subnets: readonly string[];
}

/** The keys in `InventoryReport.attributes` that list them, separated by commas. */
const KEYS = {
  addresses: "bridge_addresses",
  routed: "routed_bridge_addresses",
  subnets: "private_subnets",
} as const;

/** A registrar refuses a whole report if one attribute is longer. */
const MAX_ATTRIBUTE_LENGTH = 1_024;

/** Returns the attributes that describe a host's bridges, with as many entries as fit. */
export function bridgeAttributes(bridges: Partial<HostBridges>): Record<string, string> {
  const attributes: Record<string, string> = {};
  for (const kind of ["addresses", "routed", "subnets"] as const) {
    if (!bridges[kind]?.length) continue;
    const text = `${bridges[kind].join(",")},`;
    attributes[KEYS[kind]] = text.slice(0, text.lastIndexOf(",", MAX_ATTRIBUTE_LENGTH));
  }
  return attributes;
}

/** Returns the addresses that a workload's attributes mark as bridge addresses. */
export function readBridgeAddresses(attributes: Attributes): string[] {
  return attributes[KEYS.addresses]?.split(",") ?? [];
}

/** Returns the bridges in a workload's attributes. An agent can report any text there. */
export function readBridges(attributes: Attributes): HostBridges {
  return {
    addresses: readBridgeAddresses(attributes),
    routed: attributes[KEYS.routed]?.split(",") ?? [],
    subnets: attributes[KEYS.subnets]?.split(",") ?? [],
  };
}
