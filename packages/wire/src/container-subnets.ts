/** The subnets from which a host's Docker or Podman gives addresses to containers, as canonical CIDRs. */
export interface ContainerSubnets {
  /** Those that only the host sees. Elsewhere, the same address can be another machine's. */
  readonly local: readonly string[];
  /** Those that other hosts see too. */
  readonly routed: readonly string[];
}

type Attributes = Readonly<Record<string, string>>;

/** The keys in `InventoryReport.attributes` that list them, separated by commas. */
const KEYS = { local: "container_subnets", routed: "routed_container_subnets" } as const;

/** A registrar refuses a whole report if one attribute is longer. */
const MAX_ATTRIBUTE_LENGTH = 1_024;

/** Returns `attributes` with these subnets in place of their own. Of too many, the first are kept. */
export function withContainerSubnets(
  attributes: Attributes,
  subnets: ContainerSubnets,
): Record<string, string> {
  const result = { ...attributes };
  for (const kind of ["local", "routed"] as const) {
    const text = `${subnets[kind].join(",")},`;
    const fitting = text.slice(0, text.lastIndexOf(",", MAX_ATTRIBUTE_LENGTH));
    // Sorted, so that another order causes no new record.
    if (fitting === "") delete result[KEYS[kind]];
    else result[KEYS[kind]] = fitting.split(",").sort().join(",");
  }
  return result;
}

/** Returns the subnets in a workload's attributes. An agent can report any text there. */
export function readContainerSubnets(attributes: Attributes): ContainerSubnets {
  return {
    local: attributes[KEYS.local]?.split(",") ?? [],
    routed: attributes[KEYS.routed]?.split(",") ?? [],
  };
}

/** True if a workload's attributes name any subnet. */
export function hasContainerSubnets(attributes: Attributes): boolean {
  return KEYS.local in attributes || KEYS.routed in attributes;
}
