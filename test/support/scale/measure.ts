import { startNats } from "@ringwall/testkit";
import { reportHeaps } from "../heap/report-heaps.ts";
import { startCluster } from "../plane/cluster.ts";
import { ControlPlane, type PlaneOptions } from "../plane/control-plane.ts";
import type { Estate } from "./estate.ts";
import type { Figures } from "./figures.ts";
import { Nodes } from "./nodes.ts";
import { Scenario } from "./scenario.ts";
import type { Settings } from "./settings.ts";

/** The JetStream settings of deploy/nats/nats.conf. */
const JETSTREAM = "sync_interval: always\nmax_memory_store: 256MB\nmax_file_store: 8GB";

/** The Node settings of docs/setup/sizing.md. */
export const SETTINGS = {
  registrar: { nodeArgs: ["--max-semi-space-size=8"] },
  renderer: {
    nodeArgs: ["--max-semi-space-size=4"],
    environment: { GLIBC_TUNABLES: "glibc.malloc.hugetlb=1" },
  },
  "version-keeper": { nodeArgs: ["--max-semi-space-size=8"] },
  "agent-gateway": { nodeArgs: ["--max-semi-space-size=8"] },
  "flow-keeper": { nodeArgs: ["--max-semi-space-size=16"] },
} satisfies PlaneOptions["settings"];

/**
 * Starts a cluster, a control plane and the nodes, and runs the scenario on them. With `root`, the
 * services run from that checkout's sources. The agents and the CLI are always this checkout's.
 */
export async function measure(estate: Estate, settings: Settings, root?: string): Promise<Figures> {
  process.setMaxListeners(0);
  await using stack = new AsyncDisposableStack();
  const { server: cluster, environment } = stack.use(await startCluster());
  cluster.forbidden.clear();
  const followsRoutes = settings.steps.includes("rollout");
  if (followsRoutes) cluster.gatewayVersions.set("TCPRoute", ["v1"]);
  for (const object of estate.objects()) cluster.put(object);
  const nats = stack.adopt(await startNats({ jetstream: JETSTREAM }), (each) => each.stop());
  const plane = await ControlPlane.start({
    nats,
    environment: { ...environment, RINGWALL_GATEWAY_ROUTES: followsRoutes ? "on" : "off" },
    separate: true,
    settings: SETTINGS,
    ...(root !== undefined && { root }),
  });
  let keepLogs = false;
  stack.defer(() => plane.close(keepLogs));
  const nodes = stack.use(new Nodes(estate));
  await nodes.start(nats.url);
  try {
    const figures = await new Scenario({
      estate,
      cluster,
      nats,
      bus: plane.bus,
      plane,
      nodes,
      settings,
    }).run();
    const { heapDirectory } = settings;
    if (heapDirectory !== undefined) await reportHeaps(plane.all, estate.pods, heapDirectory);
    return figures;
  } catch (cause) {
    keepLogs = true;
    throw new Error(`the run with ${estate.pods} pods failed; see the logs in ${plane.directory}`, {
      cause,
    });
  }
}
