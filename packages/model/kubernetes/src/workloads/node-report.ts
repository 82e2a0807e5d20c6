import { create } from "@bufbuild/protobuf";
import { isLabelKey, LABELS_PER_WORKLOAD_MAX } from "@ringwall/labels";
import { isCidr, NODE_LABEL, NODE_LABEL_PREFIX } from "@ringwall/policy";
import { type NodeReport, NodeReportSchema } from "@ringwall/wire";
import { asArray, asObject, asString, stringMap } from "./json.ts";
import { digestOf, mapLabelValue } from "./pod-labels.ts";
import { nodeWorkloadId } from "./workload-id.ts";

export { NODE_LABEL, NODE_LABEL_PREFIX };

/** Converts a Node object, or returns undefined if it has no name. */
export function nodeReport(value: unknown): NodeReport | undefined {
  const metadata = asObject(asObject(value).metadata);
  const spec = asObject(asObject(value).spec);
  const name = asString(metadata.name);
  if (name === "") return undefined;
  const labels = Object.entries(stringMap(metadata.labels))
    .map(([key, text]) => [nodeLabelKey(key), text === "" ? "true" : mapLabelValue(text)] as const)
    .sort(([a], [b]) => compareNodeLabelKeys(a, b))
    .slice(0, LABELS_PER_WORKLOAD_MAX);
  const cidrs = [spec.podCIDR, ...asArray(spec.podCIDRs)].map(asString).filter(isCidr);
  return create(NodeReportSchema, {
    id: nodeWorkloadId(name),
    labels: Object.fromEntries(labels),
    guestNetworks: [...new Set(cidrs)],
  });
}

/** The fields of a Node object that Ringwall uses. */
export interface ClusterNode {
  readonly report: NodeReport;
  readonly name: string;
  readonly uid: string;
  /** The addresses and host names in its status. */
  readonly addresses: readonly string[];
  readonly bootId: string;
  /** The key of each taint, in the object's order. */
  readonly taints: readonly string[];
}

/** Parses a Node object, or returns undefined if it has no name. */
export function readNode(value: unknown): ClusterNode | undefined {
  const report = nodeReport(value);
  if (report === undefined) return undefined;
  const { metadata, spec, status } = asObject(value);
  const { addresses, nodeInfo } = asObject(status);
  return {
    report,
    name: asString(asObject(metadata).name),
    uid: asString(asObject(metadata).uid),
    addresses: asArray(addresses).map((each) => asString(asObject(each).address)),
    bootId: asString(asObject(nodeInfo).bootID),
    taints: asArray(asObject(spec).taints).map((each) => asString(asObject(each).key)),
  };
}

/**
 * Orders a node's label keys by which to keep if not all fit. The keys that Kubernetes defines come
 * first, so that hundreds of hardware feature labels do not displace a role or a zone.
 */
export function compareNodeLabelKeys(a: string, b: string): number {
  return Number(STANDARD_KEY.test(b)) - Number(STANDARD_KEY.test(a)) || (a < b ? -1 : 1);
}

const STANDARD_KEY = /^kubernetes\.io\/node\/(?:[a-z-]+\.)?kubernetes\.io\//;

function nodeLabelKey(key: string): string {
  const prefixed = `${NODE_LABEL_PREFIX}${key}`;
  return isLabelKey(prefixed) ? prefixed : `${NODE_LABEL_PREFIX}${digestOf(key)}`;
}
