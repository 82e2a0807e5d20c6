import { count, findDeniedNatsCallers, fleetModel } from "@ringwall/client";
import { type Check, listed, ok, warn } from "@ringwall/host-setup/check";
import { SERVICE_NAMES } from "@ringwall/keys";
import { NAMESPACE_LABEL, NODE_LABEL } from "@ringwall/kubernetes";
import type { Configuration } from "@ringwall/policy";
import type { WorkloadRecord } from "@ringwall/wire";

/** The label by which the chart tells its pods apart. */
export const COMPONENT_LABEL = "app.kubernetes.io/name";

const SUBJECT = "access to NATS";
const CLIENT_PORT = 4222;
const ROUTE_PORT = 6222;
/** Each question reads all rulesets, so only a sample of a large cluster's nodes is checked. */
const MAX_NODES = 100;

/**
 * Warns if the rules keep agents, services or other servers from the NATS pods of `namespace`.
 * Open connections can hide such a policy until something restarts.
 */
export function natsAccessCheck(
  configuration: Configuration,
  records: readonly WorkloadRecord[],
  namespace: string,
): Check {
  const model = fleetModel(records);
  const running = model.workloads.filter(({ addresses }) => addresses.length > 0);
  const podsOf = (...components: readonly string[]) =>
    running.filter(
      ({ labels }) =>
        labels[NAMESPACE_LABEL] === namespace && components.includes(labels[COMPONENT_LABEL] ?? ""),
    );
  const allNodes = running.filter(({ labels }) => NODE_LABEL in labels);
  const stride = Math.ceil(allNodes.length / MAX_NODES);
  const nodes = allNodes.filter((_node, index) => index % stride === 0);
  const servers = podsOf("nats");
  if (servers.length === 0) {
    const found = `not checked: no NATS pod is registered in ${namespace}`;
    return warn(SUBJECT, found, "`ringwall status` shows whether the cluster is being read");
  }
  const callers = [
    ...[...nodes, ...podsOf("control-plane", ...SERVICE_NAMES)].map(({ id }) => ({
      from: id,
      port: CLIENT_PORT,
    })),
    ...servers.map(({ id }) => ({ from: id, port: ROUTE_PORT })),
  ];
  const { denied, causes } = findDeniedNatsCallers(configuration, model, callers, servers);
  if (denied.size === 0) {
    const sample = stride > 1 ? "a sample of " : "";
    return ok(SUBJECT, `allowed for the services and ${sample}${count(nodes.length, "node")}`);
  }
  const cause = causes.size === 0 ? ": no rule allows it" : ` by ${listed([...causes])}`;
  return warn(
    SUBJECT,
    `denied for ${listed([...denied])}${cause}`,
    `allow ${CLIENT_PORT}/tcp from all nodes, and all traffic within ${namespace}; ` +
      "otherwise updates stop, at the latest after a restart",
  );
}
