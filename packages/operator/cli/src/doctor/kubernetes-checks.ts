import type { KubeConfig } from "@kubernetes/client-node";
import { messageOf, OperatorError } from "@ringwall/basics";
import {
  type FleetSnapshot,
  listStatus,
  type Operator,
  readFleet,
  readPolicy,
} from "@ringwall/client";
import { type Check, ok, warn } from "@ringwall/host-setup/check";
import { NAMESPACE_LABEL, SERVICE_ACCOUNT_LABEL } from "@ringwall/kubernetes";
import { readNewPodDecision } from "@ringwall/rendered";
import { readHostFacts } from "@ringwall/wire";
import type { ClusterAddress } from "../connection/cluster-url.ts";
import { COMPONENT_LABEL, natsAccessCheck } from "./nats-access-check.ts";
import { nodeChecks } from "./node-checks.ts";
import { rebootChecks } from "./reboot-checks.ts";

const WEBHOOKS = "admission webhooks";

/** A control plane that runs in Kubernetes. Only its address is known while it is down. */
export interface HostingCluster extends ClusterAddress {
  readonly fleet?: FleetSnapshot;
  /** The UID of the namespace `kube-system`. */
  readonly uid?: string | undefined;
  /** The namespaces whose new pods get a network on every node without the control plane. */
  readonly openNamespaces?: ReadonlySet<string>;
}

/** What the control plane has answered. */
export interface RemoteResult {
  readonly checks: readonly Check[];
  readonly cluster: HostingCluster | undefined;
}

/**
 * Adds the hosting cluster to the checks, or a warning if the fleet cannot be read. `known` is the
 * address in the CLI's context.
 */
export async function withHostingCluster(
  checks: readonly Check[],
  operator: Operator,
  known: ClusterAddress | undefined,
): Promise<RemoteResult> {
  try {
    return { checks, cluster: await findHostingCluster(operator, known) };
  } catch (error) {
    const isExplained = checks.some(({ verdict }) => verdict === "fail");
    const isDenied = error instanceof OperatorError && error.code === "denied";
    if (isExplained || (isDenied && known === undefined)) return { checks, cluster: known };
    const todo = isDenied ? "run doctor with a role that may list workloads" : "run doctor again";
    const warning = warn("Kubernetes nodes", `not checked: ${messageOf(error)}`, todo);
    return { checks: [...checks, warning], cluster: known };
  }
}

/** Looks for the chart's own pods in the registry. */
async function findHostingCluster(
  operator: Operator,
  known: ClusterAddress | undefined,
): Promise<HostingCluster | undefined> {
  const nodes = (await listStatus(operator)).filter(
    ({ facts }) => readHostFacts(facts).takesOnlyPods,
  );
  const [node] = nodes;
  if (node === undefined && known === undefined) return undefined;
  const fleet = await readFleet(operator);
  const registrar = fleet.workloads.find(
    ({ labels }) =>
      labels[SERVICE_ACCOUNT_LABEL] === "registrar" &&
      ["control-plane", "registrar"].includes(labels[COMPONENT_LABEL] ?? ""),
  );
  const namespace = known?.namespace ?? registrar?.labels[NAMESPACE_LABEL];
  if (namespace === undefined) return undefined;
  const uid = fleet.records.get(registrar?.workload.id ?? "")?.attributes.cluster;
  const ignoresDecision = nodes.some(({ facts }) => readHostFacts(facts).alwaysClosesUnknown);
  const reading =
    ignoresDecision || node === undefined
      ? undefined
      : await readPolicy(operator, node.workload, 0n).catch(() => undefined);
  const { openNamespaces } = readNewPodDecision(reading?.policy);
  return { ...known, namespace, fleet, uid, openNamespaces };
}

/** Checks the nodes, and that the control plane could come back if its pods were evicted. */
export async function kubernetesChecks(cluster: HostingCluster): Promise<readonly Check[]> {
  const { fleet, namespace, context, uid } = cluster;
  const { loadVerifiedKubeConfig } = await import("../kubernetes/kubeconfig.ts");
  const { readPlacement } = await import("../kubernetes/read-nodes.ts");
  const loading = loadVerifiedKubeConfig(context, uid);
  const placement = await loading
    .then((config) => readPlacement(config, namespace))
    .catch(() => undefined);
  return [
    ...(fleet
      ? nodeChecks(fleet.configuration, fleet.registry.workloads, placement, namespace)
      : []),
    ...rebootChecks(fleet?.registry.workloads ?? [], placement?.nodes ?? []),
    ...(fleet ? [natsAccessCheck(fleet.configuration, fleet.registry.workloads, namespace)] : []),
    ...(await loading
      .then((config) => webhookChecks(cluster, config))
      .catch((error: unknown) => {
        const todo = "run doctor with a kubeconfig that may list this cluster's webhooks";
        return [warn(WEBHOOKS, `not checked: ${messageOf(error)}`, todo)];
      })),
  ];
}

async function webhookChecks(
  cluster: HostingCluster,
  config: KubeConfig,
): Promise<readonly Check[]> {
  const { readWebhooks } = await import("../kubernetes/read-webhooks.ts");
  const { webhooks, exemptNamespaces } = await readWebhooks(config, cluster.namespace);
  if (webhooks.length === 0)
    return [ok(WEBHOOKS, `none can block the pods of ${cluster.namespace}`)];
  return webhooks.map(({ configuration, namespace }) => {
    const found = `${configuration} fails closed for the namespace ${cluster.namespace}`;
    if (exemptNamespaces.includes(namespace) || cluster.openNamespaces?.has(namespace)) {
      return ok(WEBHOOKS, `${found}, but its pods in ${namespace} start open`);
    }
    const todo =
      `leave ${cluster.namespace} out of its namespaceSelector, or one drain can stop all pod ` +
      "creation: see docs/runbook.md";
    return warn(WEBHOOKS, found, todo);
  });
}
