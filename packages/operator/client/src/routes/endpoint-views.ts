import {
  type ClusterServiceSpec,
  checkOfRow,
  type EndpointState,
  endpointState,
  HEALTHS,
  Isolation,
  isLocalAddress,
  type RowSpec,
  readClusterServices,
  rowAddresses,
  type SliceRow,
  sliceRows,
  unknownSlicesMessage,
  type WorkloadSpec,
} from "@ringwall/policy";
import { PortClass, protocolName, type WorkloadRecord } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import type { Operator } from "../operator.ts";
import { enumName } from "../text/enum-name.ts";
import { readClusterPolicies } from "../tree/cluster-policies.ts";
import { ENDPOINT_STATE_TEXTS } from "./endpoint-states.ts";

/** One row of one service, with its health. */
export interface EndpointView {
  readonly service: string;
  /** A workload's id, or `slice/NAME`. */
  readonly workload: string;
  /** The name of the hand-written EndpointSlice that has the address, if it is no workload's. */
  readonly slice?: string;
  readonly addresses: readonly string[];
  readonly port: number;
  readonly ports: Readonly<Record<string, string>>;
  /** The ports that callers dial, where they differ from those that are served. */
  readonly servicePorts: readonly { protocol: string; servicePort: number; port: number }[];
  readonly weight: number;
  readonly metadata: Readonly<Record<string, string>>;
  readonly presence: string;
  /** The state of the best address. Empty for a rejected row, or one without addresses. */
  readonly health: EndpointState | "";
  /** Why some address is not healthy, or of no use to other hosts; otherwise empty. */
  readonly reason: string;
  /** True if the workload's agent runs a health check. */
  readonly checked: boolean;
  /** Reason code if this stored row was rejected and is ignored; otherwise empty. */
  readonly refused: string;
}

/** Reads all Services of the cluster that the registrar follows. Throws OperatorError. */
export async function listClusterServices(operator: Operator): Promise<ClusterServiceSpec[]> {
  return readClusterServices(await readClusterPolicies(operator));
}

/** Names the Services whose hand-written endpoints are missing from `endpointViews`. */
export function unknownEndpoints(
  services: readonly ClusterServiceSpec[],
): { readonly service: string; readonly message: string }[] {
  return services.flatMap(({ name, unknownSlices }) =>
    unknownSlices ? { service: name, message: unknownSlicesMessage(name, unknownSlices) } : [],
  );
}

/**
 * Lists the endpoints of all workloads and those in the slices of `services`, followed by the stored rows
 * that were rejected.
 */
export function endpointViews(
  fleet: FleetSnapshot,
  services: readonly ClusterServiceSpec[] = fleet.configuration.clusterServices ?? [],
): EndpointView[] {
  const { registry, records } = fleet;
  const specs = fleet.workloads.map(({ workload }) => workload);
  const isolation = Isolation.of(fleet.configuration, specs);
  const used = specs.flatMap((spec) =>
    spec.rows.map((row) => ({
      ...endpointView(spec.id, row, spec.addresses),
      ...healthView(spec, row, isolation, failureOf(records.get(spec.id), row)),
    })),
  );
  const refused = registry.refused.flatMap(({ workload, row, reason }) =>
    row === undefined ? [] : [{ ...endpointView(workload, row, []), refused: reason }],
  );
  const slices = services.flatMap((service) => sliceRows(service, isolation).map(sliceView));
  return [...used, ...slices, ...refused];
}

/** Formats the served ports, with `*` for the main one, and then the mapped ports. */
export function endpointPortsText({ ports, port: main, servicePorts }: EndpointView): string {
  return [
    ...Object.entries(ports).map(
      ([port, name]) => `${port}/${name}${Number(port) === main ? "*" : ""}`,
    ),
    ...servicePorts.map(({ protocol, servicePort, port }) => `${servicePort}:${port}/${protocol}`),
  ].join(" ");
}

function endpointView(
  workload: string,
  row: Omit<RowSpec, "check">,
  addresses: readonly string[],
): EndpointView {
  const classOf = (port: number) => {
    const portClass = row.portClasses[port];
    return portClass === undefined || portClass === PortClass.UNSPECIFIED
      ? "untyped"
      : enumName(PortClass, portClass).toLowerCase();
  };
  return {
    service: row.service,
    workload,
    addresses: row.address ? [row.address] : addresses,
    port: row.port,
    ports: Object.fromEntries(row.ports.map((port) => [port, classOf(port)])),
    servicePorts: (row.servicePorts ?? []).map(({ protocol, servicePort, port }) => ({
      protocol: protocolName(protocol),
      servicePort,
      port,
    })),
    weight: row.weight,
    metadata: row.metadata,
    presence: "-",
    health: "",
    reason: "",
    checked: false,
    refused: "",
  };
}

function sliceView({ slice, owner, row, state }: SliceRow): EndpointView {
  const reason = state === "healthy" ? "" : `${row.address}: ${ENDPOINT_STATE_TEXTS[state]}`;
  return { ...endpointView(owner, row, []), slice, health: state, reason };
}

/** Returns why the check that applies to a row fails. */
function failureOf(record: WorkloadRecord | undefined, { service }: RowSpec): string | undefined {
  const checked = record?.hasRowChecks
    ? record.rows.find((row) => row.service === service)
    : record;
  return checked?.check?.failure;
}

function healthView(
  spec: WorkloadSpec,
  row: RowSpec,
  isolation: Isolation,
  failure: string | undefined,
): Pick<EndpointView, "presence" | "health" | "reason" | "checked"> {
  const all = rowAddresses(spec, row).map((address) =>
    endpointState(spec, row, address, isolation),
  );
  // Nobody expects calls at the address of a container bridge, unless there is no other.
  const states = all.filter((state) => state !== "container-bridge");
  const health = HEALTHS.find((best) => states.includes(best)) ?? states[0] ?? all[0] ?? "";
  const unpublished = isUnpublished(spec, row) ? "not-published" : undefined;
  const problem =
    health === "healthy" ? (states.find((state) => state !== health) ?? unpublished) : health;
  const detail = problem === "failing" && failure ? `: ${failure}` : "";
  const check = checkOfRow(spec, row);
  const isUnconfirmed = spec.silence === undefined && check?.silence === health;
  const doubt =
    health === "healthy" && check?.isDoubted
      ? `its latest probes have failed, so routes prefer other endpoints${failure ? `: ${failure}` : ""}`
      : "";
  const reason = doubt || (problem ? `${ENDPOINT_STATE_TEXTS[problem]}${detail}` : "");
  return {
    presence: spec.presence,
    health,
    reason: isUnconfirmed
      ? `its agent is back, but its check has not passed since: ${failure}`
      : reason,
    checked: (row.passing ?? spec.passing) !== undefined,
  };
}

/** True if only callers on a container's own host can use a row. */
function isUnpublished(spec: WorkloadSpec, row: RowSpec): boolean {
  return (
    spec.local?.mayBeRouted === false &&
    rowAddresses(spec, row).every((address) => isLocalAddress(spec, address)) &&
    !spec.local.publishedPorts.some(({ port }) => port in row.portClasses)
  );
}
