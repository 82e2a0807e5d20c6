/** Turns hand-written EndpointSlices into service rows, for the renderer and for every view. */

import { containsCidr } from "@ringwall/addresses";
import { DEFAULT_WEIGHT } from "@ringwall/endpointmeta";
import { VIRTUAL_V4_CIDR, VIRTUAL_V6_CIDR } from "@ringwall/routes/virtual-addresses";
import { Protocol } from "@ringwall/wire";
import type { EndpointState } from "../inventory/serving.ts";
import type { ClusterServiceSpec, RowSpec } from "../model.ts";
import { Isolation } from "../quarantine/isolation.ts";
import type { UnknownSlices } from "./slice-spec.ts";

/** One address of a slice. It is no workload, so it is never a peer and has no policy. */
export interface SliceRow {
  readonly slice: string;
  /** `slice/NAME`, which stands where views name a workload. No workload's id has a slash. */
  readonly owner: string;
  /** It serves only the Service's ports, and has the slice's labels as its metadata. */
  readonly row: RowSpec & { readonly address: string };
  readonly state: EndpointState;
}

const UNKNOWN_REASONS: Readonly<Record<UnknownSlices, string>> = {
  unread: "upgrade the registrar, and let it list and watch endpointslices",
  "too-large": "they exceed the size limits",
};

/** Unspecified, loopback, link-local, multicast and virtual addresses. */
const RESERVED_NETWORKS = [
  ...["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", VIRTUAL_V4_CIDR],
  ...["::/127", "fe80::/10", "ff00::/8", VIRTUAL_V6_CIDR],
];

/** True for a bare address to which no slice may send calls. */
export function isReservedAddress(address: string): boolean {
  return RESERVED_NETWORKS.some((network) => containsCidr(network, address));
}

/** Returns a row for each address of a Service's slices, whatever its state. */
export function sliceRows(
  { name: service, slices = [] }: ClusterServiceSpec,
  isolation: Isolation = Isolation.NONE,
): SliceRow[] {
  return slices.flatMap(({ name, labels, ports, endpoints }) => {
    const servicePorts = Object.entries(ports).map(([dialled, port]) => ({
      protocol: dialled.startsWith("udp/") ? Protocol.UDP : Protocol.TCP,
      servicePort: Number(dialled.slice(dialled.indexOf("/") + 1)),
      port,
    }));
    const row = { service, port: 0, ports: [], portClasses: {}, weight: DEFAULT_WEIGHT };
    return endpoints.map(
      ({ address, state }): SliceRow => ({
        slice: name,
        owner: `slice/${name}`,
        row: { ...row, address, metadata: labels, servicePorts },
        state: isolation.denies(address) ? "address-quarantined" : (state ?? "healthy"),
      }),
    );
  });
}

/** Says that a Service's slices are unknown, and why. */
export function unknownSlicesMessage(service: string, reason: UnknownSlices): string {
  return `the EndpointSlices of ${service} are not read; ${UNKNOWN_REASONS[reason]}`;
}
