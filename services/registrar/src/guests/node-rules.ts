import { compareNodeLabelKeys, NODE_LABEL, NODE_LABEL_PREFIX } from "@ringwall/kubernetes";
import { LABELS_PER_WORKLOAD_MAX } from "@ringwall/labels";
import { isCidr } from "@ringwall/policy";
import {
  NODE_ATTRIBUTE,
  type NodeReport,
  NodeRole,
  Presence,
  type WorkloadRecord,
} from "@ringwall/wire";
import { isRevoked } from "../enrolment/workload-key.ts";
import { REPORT_LIMITS } from "../reports/limits.ts";
import {
  leaseOf,
  type Refusal,
  refused,
  sortedMap,
  type WriteDecision,
} from "../reports/report.ts";
import { validateLabels } from "../reports/report-check.ts";
import { limitServices } from "../reports/service-list.ts";
import { followHost, hasAdmittedGuests, isPod } from "./guest-rules.ts";
import type { HostDirectory } from "./host-directory.ts";
import { reviewProvisional } from "./pod-addresses.ts";

type Labels = Readonly<Record<string, string>>;

/**
 * Records the role of a node that the cluster names, but whose join did not record one, such as a
 * join with a token for exactly its id. Otherwise returns the same object.
 */
function recognizeNode(record: WorkloadRecord, hosts: HostDirectory): WorkloadRecord {
  const isNode =
    record.nodeRole === NodeRole.UNSPECIFIED &&
    record.keys.length > 0 &&
    !isPod(record) &&
    hosts.isNodeNamespace(record.namespace);
  return isNode ? { ...record, nodeRole: NodeRole.NODE } : record;
}

/** Returns the record as other records require it to be, or the same object if it is current. */
export function reconcile(record: WorkloadRecord, hosts: HostDirectory): WorkloadRecord {
  const node = recognizeNode(record, hosts);
  if (node !== record && hosts.dependents(record.id).some(provesNode)) return node;
  return followHost(limitServices(reviewProvisional(record, hosts), hosts), hosts);
}

/**
 * Anyone who can create a pod can name any host as its node. But only a kubelet gives a pod an
 * address, and only a privileged user creates one on the node's network.
 */
function provesNode(record: WorkloadRecord): boolean {
  return isPod(record) && (record.addresses.length > 0 || record.hostNetwork);
}

/** Applies a Node object to the workload that joined as that node. */
export function evaluateNode(
  { id, labels, guestNetworks }: NodeReport,
  existing: WorkloadRecord | undefined,
  hosts: HostDirectory,
): WriteDecision {
  const node = existing && recognizeNode(existing, hosts);
  if (node?.nodeRole !== NodeRole.NODE) {
    return refused("not_found", `no workload has joined as node ${id.slice(0, 80)}`);
  }
  const faults = validateLabels(labels);
  if (guestNetworks.length > REPORT_LIMITS.guestNetworks || !guestNetworks.every(isCidr)) {
    faults.push(`node ${id} must have at most ${REPORT_LIMITS.guestNetworks} valid pod CIDRs`);
  }
  if (faults.length > 0) return refused("invalid", faults.join("; "));
  return { kind: "record", record: labelNode({ ...node, guestNetworks }, labels), problems: [] };
}

/** Returns why a workload stays although the cluster has no such Node. A conflict is temporary. */
export function refuseNodeRemoval(
  record: WorkloadRecord,
  hosts: HostDirectory,
): Refusal | undefined {
  const { id, labels, attributes } = record;
  // An operator can admit a node before its Node exists.
  const wasInCluster =
    hosts.isNodeNamespace(record.namespace) ||
    Object.keys(labels).some((key) => key.startsWith(NODE_LABEL_PREFIX));
  if (record.nodeRole !== NodeRole.NODE || !wasInCluster || hasAdmittedGuests(id, hosts)) {
    return refused("refused", `${id} is not a node of the cluster, or has guests other than pods`);
  }
  if (isRevoked(record)) return refused("refused", `only its record keeps revoked node ${id} out`);
  // An agent that cannot join again would be cut off for good. Without NRI, an agent would drop the
  // rules of running pods that leave the registry.
  const survivesRemoval =
    attributes[NODE_ATTRIBUTE.rejoins] === "true" && attributes[NODE_ATTRIBUTE.pods] !== "registry";
  const mayBeRunning = record.leased && leaseOf(record) === Presence.LIVE;
  if (survivesRemoval || !mayBeRunning) return undefined;
  return refused("conflict", `the agent of ${id} may still be running`);
}

/**
 * Gives a node the label that marks it, and the labels of `fromCluster` that come from its Node
 * object. If they do not all fit, the labels from an operator or a token come first.
 */
export function labelNode(record: WorkloadRecord, fromCluster: Labels): WorkloadRecord {
  if (record.nodeRole !== NodeRole.NODE) return record;
  const entries = [
    ...Object.entries(record.labels).filter(([key]) => !isNodeLabel(key)),
    [NODE_LABEL, "true"] as const,
    ...Object.entries(fromCluster)
      .filter(([key]) => key.startsWith(NODE_LABEL_PREFIX))
      .sort(([a], [b]) => compareNodeLabelKeys(a, b)),
  ];
  const labels = sortedMap(Object.fromEntries(entries.slice(0, LABELS_PER_WORKLOAD_MAX)));
  return { ...record, labels };
}

/** True for the keys that the registrar maintains on a node. */
export function isNodeLabel(key: string): boolean {
  return key === NODE_LABEL || key.startsWith(NODE_LABEL_PREFIX);
}
