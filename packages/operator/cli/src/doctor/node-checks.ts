/** Checks the nodes of the cluster that the control plane runs in. */

import { packetCidr } from "@ringwall/addresses";
import { count, findClosedToNewNodes } from "@ringwall/client";
import { type Check, fail, listed, ok, warn } from "@ringwall/host-setup/check";
import { nodeWorkloadId } from "@ringwall/kubernetes";
import type { Configuration } from "@ringwall/policy";
import { NODE_ATTRIBUTE, readNodeNetwork, type WorkloadRecord } from "@ringwall/wire";
import type { AgentPlacement } from "../kubernetes/read-nodes.ts";

const BRIDGED_PODS = "bridged pods";
/** The chart's default, in thousandths of a core. */
const DNS_CPU_REQUEST = 250;

/** Without `placement`, only the nodes that have pods are known. */
export function nodeChecks(
  configuration: Configuration,
  records: readonly WorkloadRecord[],
  placement: AgentPlacement | undefined,
  namespace: string,
): Check[] {
  return [
    ...agentChecks(records, placement, namespace),
    ...newNodeChecks(configuration, records),
    ...masqueradeChecks(records),
    ...forgeryChecks(records),
    ...cpuChecks(configuration, placement?.cpuRequest),
  ];
}

function agentChecks(
  records: readonly WorkloadRecord[],
  placement: AgentPlacement | undefined,
  namespace: string,
): Check[] {
  const joined = new Set(records.filter(({ keys }) => keys.length > 0).map(({ id }) => id));
  const nodes =
    placement?.nodes.map(({ name, getsAgent }) => ({ id: nodeWorkloadId(name), getsAgent })) ??
    [...new Set(records.flatMap(({ node }) => node || []))].map((id) => ({ id, getsAgent: true }));
  const without = (isExpected: boolean) =>
    nodes
      .filter(({ id, getsAgent }) => getsAgent === isExpected && !joined.has(id))
      .map(({ id }) => id);
  const [missing, leftOut] = [without(true), without(false)];
  const describe = (ids: readonly string[]) => {
    const pods = records.filter(({ node, hostNetwork }) => !hostNetwork && ids.includes(node));
    const which = pods.length === 0 ? "" : `: ${listed(pods.map(({ id }) => id))}`;
    return `${listed(ids)}, with ${count(pods.length, "unprotected pod")}${which}`;
  };
  const agents =
    missing.length === 0
      ? ok("nodes", `${count(nodes.length - leftOut.length, "node")} with an agent`)
      : fail(
          "nodes",
          `no agent has joined from ${describe(missing)}`,
          `see \`kubectl -n ${namespace} describe daemonset agent\`, and the agents' logs`,
        );
  if (leftOut.length === 0) return [agents];
  const todo =
    "agents do not run on Windows, Fargate or virtual nodes, or outside agent.nodeSelector; " +
    "only the rules of their peers apply to these pods";
  return [agents, warn("nodes left out", describe(leftOut), todo)];
}

function newNodeChecks(configuration: Configuration, records: readonly WorkloadRecord[]): Check[] {
  const closed = findClosedToNewNodes(configuration, records);
  if (closed.length === 0) return [];
  const found = `cannot join: their tunnels are dropped by ${listed(closed.map(({ id }) => id))}`;
  return [
    warn("new nodes", found, "allow the nodes' network, as in docs/kubernetes/overview.md#nodes"),
  ];
}

/** A pod can forge addresses on a bridge or through a tunnel, unless its node's agent stops that. */
function forgeryChecks(records: readonly WorkloadRecord[]): Check[] {
  const nodes = new Map(
    records.flatMap(({ id, host, attributes }) =>
      host === "" ? [[id, { ...readNodeNetwork(attributes), attributes }] as const] : [],
    ),
  );
  const exposed = records.filter(({ node, hostNetwork, addresses }) => {
    const { bridges = [], tunnels = [] } = nodes.get(node) ?? {};
    const isBridged = bridges.some((prefix) => addresses.some((each) => liesIn(each, prefix)));
    return !hostNetwork && (isBridged || tunnels.some(({ kind }) => kind !== "wireguard"));
  });
  if (exposed.length === 0) return [];
  const unchecked = exposed.filter(
    ({ node }) => !nodes.get(node)?.attributes[NODE_ATTRIBUTE.checksSources],
  );
  if (unchecked.length === 0) return [ok(BRIDGED_PODS, "their nodes check their source addresses")];
  // A forged address gains nothing while no rule is enforced.
  if (!records.some(({ enforced }) => enforced))
    return [ok(BRIDGED_PODS, "their source addresses are checked once pods are enforced")];
  const enforcing = new Set(
    records.filter(({ enforced, hostNetwork }) => enforced && !hostNetwork).map(({ node }) => node),
  );
  return [...Map.groupBy(unchecked, ({ node }) => enforcing.has(node))].map(
    ([hasEnforced, pods]) => {
      const ids = pods.map(({ id }) => id);
      const found = `${count(ids.length, "pod")} can forge another's address: ${listed(ids)}`;
      const step = hasEnforced
        ? "upgrade their nodes' agents"
        : "enforce a pod on each of their nodes";
      return warn(BRIDGED_PODS, found, `${step}; see docs/kubernetes/nodes.md#forged-addresses`);
    },
  );
}

function liesIn(address: string, prefix: string): boolean {
  return packetCidr(address.replace(/\/.*|$/, prefix.replace(/^[^/]*/, ""))) === prefix;
}

function masqueradeChecks(records: readonly WorkloadRecord[]): Check[] {
  const nodes = records.filter(({ attributes }) => readNodeNetwork(attributes).masqueradesServices);
  if (nodes.length === 0) return [];
  const found = `--masquerade-all is set on ${listed(nodes.map(({ id }) => id))}`;
  const todo = "remove the flag: pods on other nodes see each call to a Service as the node's";
  return [fail("kube-proxy", found, todo)];
}

function cpuChecks({ rulesets }: Configuration, request: string | undefined): Check[] {
  const hasDomains = rulesets.some(({ outbound = [] }) =>
    outbound.some(({ peers }) => peers.some(({ domain }) => domain !== undefined)),
  );
  if (!hasDomains || request === undefined) return [];
  if (Number.parseFloat(request) * (request.endsWith("m") ? 1 : 1000) >= DNS_CPU_REQUEST) return [];
  const found = `DNS answers wait for the agents, which request only ${request} of CPU`;
  const todo = `set agent.resources.requests.cpu=${DNS_CPU_REQUEST}m, or a busy pod slows every lookup`;
  return [warn("domain names", found, todo)];
}
