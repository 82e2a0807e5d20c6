// The kubelet publishes a pod's addresses only after its postStart hooks have run. Until then, the
// registry has provisional addresses: those that the container runtime gave the node's agent.

import { isIpv6 } from "@ringwall/addresses";
import { containsCidr } from "@ringwall/policy";
import type { ReportWorkloadRequest, WorkloadRecord } from "@ringwall/wire";
import { type ReportContext, refused, sortedMap, type WriteDecision } from "../reports/report.ts";
import { readAddresses } from "../reports/report-addresses.ts";
import type { HostDirectory } from "./host-directory.ts";

/** The attribute that marks a pod's addresses as provisional. */
const PROVISIONAL = "provisional_addresses";

/** Evaluates the addresses that `node` reports for its pod. An empty list withdraws them. */
export function evaluatePodAddresses(
  request: ReportWorkloadRequest,
  pod: WorkloadRecord,
  node: WorkloadRecord,
  { hosts, scopes, wallMs }: ReportContext & { readonly hosts: HostDirectory },
): WriteDecision {
  if (isPublished(pod)) return { kind: "record", record: pod, problems: [] };
  if (request.instance !== pod.instance) {
    return refused("refused", `the addresses are those of another pod with the id ${pod.id}`);
  }
  const { values, problems } = readAddresses(request.addresses, pod.namespace, scopes, []);
  if (new Set(values.map(isIpv6)).size < values.length) {
    return refused("refused", `pod ${pod.id} can have only one IPv4 and one IPv6 address`);
  }
  const foreign = values.find((address) => !mayAssign(node, address, hosts));
  if (foreign !== undefined) {
    return refused("refused", `address ${foreign} is outside the pod CIDRs of ${node.id}`);
  }
  const record = { ...withProvisional(pod, values), timeUnixMs: BigInt(wallMs) };
  // Gateways retry a conflict, so the pod gets the address once its former holder has gone.
  return isContested(record, hosts)
    ? refused("conflict", `another workload has the address of pod ${pod.id}`)
    : { kind: "record", record, problems };
}

/** Carries provisional addresses over to the cluster's next record of the same pod, if that has none. */
export function keepProvisional(
  next: WorkloadRecord,
  before: WorkloadRecord | undefined,
): WorkloadRecord {
  if (before === undefined || !isProvisional(before) || next.addresses.length > 0) return next;
  const isSamePod = before.instance === next.instance && before.node === next.node;
  return isSamePod ? withProvisional(next, before.addresses) : next;
}

/**
 * Drops provisional addresses once another workload has one of them, or the node is revoked or gone.
 * Otherwise returns the same object.
 */
export function reviewProvisional(pod: WorkloadRecord, hosts: HostDirectory): WorkloadRecord {
  if (!isProvisional(pod)) return pod;
  const isVouched = Boolean(hosts.get(pod.node)?.keys.length);
  return isVouched && !isContested(pod, hosts) ? pod : withProvisional(pod, []);
}

/** True for a pod whose addresses come from its node. */
export function isProvisional({ node, attributes }: WorkloadRecord): boolean {
  return node !== "" && attributes[PROVISIONAL] !== undefined;
}

function isPublished(pod: WorkloadRecord): boolean {
  return pod.node !== "" && pod.addresses.length > 0 && !isProvisional(pod);
}

function isContested({ id, addresses }: WorkloadRecord, hosts: HostDirectory): boolean {
  return addresses.some((address) => {
    const holders = hosts.holders(address);
    return holders.size > Number(holders.has(id));
  });
}

/**
 * A node assigns addresses from its pod CIDRs. Network plugins such as Calico ignore those, which the
 * published addresses of the node's other pods show. The subnets of its join token then apply.
 */
function mayAssign(node: WorkloadRecord, address: string, hosts: HostDirectory): boolean {
  const { id, guestNetworks, subnets } = node;
  const isInside = (each: string) => guestNetworks.some((cidr) => containsCidr(cidr, each));
  if (isInside(address)) return true;
  if (subnets.length > 0 && !subnets.some((cidr) => containsCidr(cidr, address))) return false;
  return (
    guestNetworks.length === 0 ||
    hosts.dependents(id).some((pod) => isPublished(pod) && !pod.addresses.some(isInside))
  );
}

function withProvisional(pod: WorkloadRecord, addresses: readonly string[]): WorkloadRecord {
  const { [PROVISIONAL]: _, ...attributes } = pod.attributes;
  if (addresses.length > 0) attributes[PROVISIONAL] = "true";
  return { ...pod, addresses: [...addresses], attributes: sortedMap(attributes) };
}
