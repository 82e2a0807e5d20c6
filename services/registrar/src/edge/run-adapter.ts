import {
  api,
  connectBus,
  recordStore,
  resolveAccess,
  type ServiceOptions,
  type ServiceReducer,
  stateDirectory,
  type WriteGate,
} from "@ringwall/bus";
import type { RouteKind } from "@ringwall/kubernetes/routes";
import { createClusterClient, defaultConfig } from "../kubernetes/cluster.ts";
import { answerEditRequests, type EditTranslator } from "../kubernetes/edit-requests.ts";
import { runKubernetes } from "../kubernetes/kubernetes.ts";
import type { KeptPods } from "../kubernetes/missing-pods.ts";
import { answerPodReviews, podReviewer } from "../kubernetes/pod-review.ts";
import type { RegistrarFlags } from "../options.ts";
import { LEASE_SLOT, Registrar } from "../registrar.ts";

/**
 * Runs the Kubernetes adapter alongside a registrar until `signal` aborts. It has its own NATS
 * connection, like any other adapter. Only the instance that holds the lease slot syncs the
 * cluster, but every instance reviews pod tokens.
 */
export async function runAdapter(
  options: ServiceOptions<RegistrarFlags>,
  registrar: ServiceReducer,
  signal: AbortSignal,
  gate?: WriteGate,
): Promise<void> {
  if (!(registrar instanceof Registrar)) throw new TypeError("the adapter needs a registrar");
  const base = { service: "registrar", instance: options.instance };
  const bus = await connectBus({
    ...resolveAccess(options.keys, "control", options),
    name: `${options.prefix}-kubernetes-${options.instance}`,
    prefix: options.prefix,
    signal,
  });
  try {
    const config = await defaultConfig();
    answerPodReviews(bus, await podReviewer(config));
    const parts = {
      cluster: await createClusterClient(config),
      api: api(bus),
      records: recordStore(bus, "REGISTRY", gate),
      owners: recordStore(bus, "OWNERS"),
      names: bus.names,
      stateDirectory: stateDirectory({ options: options.own, keys: options.keys }),
      startupTaint: options.own.startupTaint,
      followedRoutes: followedKinds(options.own),
      servePreviews: (translate: EditTranslator) => answerEditRequests(bus, translate),
      isActive: () => registrar.status().slots.includes(LEASE_SLOT),
      incarnation: () => registrar.registryIncarnation,
      registry: registrar.localRegistry,
      budgets: { namespaceMib: options.own.namespaceBudgetMib, nodeMib: options.own.nodeBudgetMib },
      onFollowing: (isFollowing: boolean) => registrar.setFollowingCluster(isFollowing),
      onKept: (kept: KeptPods) => registrar.setKeptPods(kept),
      // Use the same format as the services' logs.
      log: (level: string, message: string, fields: object) => {
        const line = { level, time: Date.now(), ...base, ...fields, message };
        process.stdout.write(`${JSON.stringify(line)}\n`);
      },
    };
    await runKubernetes(parts, signal);
  } finally {
    await bus.close();
  }
}

function followedKinds({ gatewayRoutes, httpRoutesByConnection }: RegistrarFlags): RouteKind[] {
  const kinds: RouteKind[] = gatewayRoutes === "on" ? ["TCPRoute", "UDPRoute"] : [];
  return httpRoutesByConnection === "on" ? ["HTTPRoute", ...kinds] : kinds;
}
