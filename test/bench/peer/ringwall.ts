import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { api, connectBus } from "@ringwall/bus";
import { inNetns, runTool } from "@ringwall/devenv";
import { accessTo, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { loadReleased } from "../../release/compatibility/released-agent/unpack-release.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { ServiceProcess } from "../../support/plane/service-process.ts";
import { type Edit, makeEdit, type Ring } from "../../support/ring.ts";
import { profileAll } from "../fanout/processes.ts";
import type { Build } from "./builds.ts";
import { HOSTS, SIZE, SWITCH_ADDRESS } from "./network.ts";
import { SessionTap } from "./session-tap.ts";
import { type System, totalCpuMs } from "./system.ts";

const IS_SYNCED = process.env.RINGWALL_BENCH_SYNCED === "1";
const AGENT_HTTP_PORT = 9464;
const DEADLINE_MS = 180_000;

/** Starts a process for each service, and an agent in each of the hosts' network namespaces. */
export async function startRingwall(
  build: Build,
  ring: Ring,
  namespaces: readonly string[],
  directory: string,
  cleanup: AsyncDisposableStack,
): Promise<System> {
  const { name, isBaseline, natsPort, root, programs } = build;
  await mkdir(directory);
  const server = await startNats({
    port: natsPort,
    // All addresses of the switch's namespace.
    config: `listen: "0.0.0.0:${natsPort}"`,
    jetstream: IS_SYNCED ? "sync_interval: always" : "",
  });
  cleanup.defer(() => server.stop());
  // The services' own keys are this checkout's, and may lack a permission that a baseline needs.
  const args = isBaseline ? ["--keys", server.keysOf("everything")] : [];
  const settings = Object.fromEntries(
    DELIVERY_SERVICES.map((each) => [each, { main: join(programs, `${each}.mjs`), args }]),
  );
  const plane = await ControlPlane.start({ nats: server, separate: DELIVERY_SERVICES, settings });
  cleanup.defer(() => plane.close());
  await plane.operator.commit(ring.tree(), "the tree");
  await plane.operator.reportAll(ring.hosts());
  await plane.operator.reportAll(ring.workloads());
  await plane.ready();

  const services = DELIVERY_SERVICES.map((service) => plane.process(service));
  const agents = ring
    .hosts()
    .map(({ id }, index) => agentOf(id, namespaces[index] ?? "", directory, server, programs));
  for (const agent of agents) {
    agent.start();
    cleanup.defer(() => agent.kill());
  }
  await eventually(
    "every workload has its policy",
    () => api(plane.bus).call("status.convergence", {}, { timeoutMs: DEADLINE_MS }),
    ({ converged, acked }) => converged && acked === SIZE + HOSTS,
    DEADLINE_MS,
  );
  const sessions = await connectBus({ ...(await accessTo(server.url, "agents")), name: "tap" });
  cleanup.defer(() => sessions.close());
  const tap = new SessionTap(sessions, loadReleased(root, "wire/src/index.ts"));

  const list = ["nft", "--stateless", "list", "table", "inet", "ringwall_guests"];
  const [command = "ip", ...listArgs] = inNetns(namespaces[0] ?? "", list);
  const byName = new Map([...services, ...agents].map((each) => [each.name, each]));
  return {
    name,
    make: (edit, hosts) =>
      hosts === 0
        ? timeConvergence(plane, edit)
        : tap.time(hosts, () => makeEdit(plane.operator, edit)),
    cpu: () => ({
      central: totalCpuMs([server, ...services].map(({ pid }) => pid)),
      hosts: totalCpuMs(agents.map(({ pid }) => pid)),
    }),
    listRules: () => runTool(command, listArgs),
    ...(!isBaseline && { profile: (what) => profileAll(byName, what) }),
  };
}

function agentOf(
  id: string,
  netns: string,
  directory: string,
  server: NatsServer,
  programs: string,
): ServiceProcess {
  return new ServiceProcess({
    main: join(programs, "agent.mjs"),
    service: "agent",
    name: id,
    wrapper: inNetns(netns, []),
    httpPort: AGENT_HTTP_PORT,
    logFile: join(directory, `${id}.log`),
    args: [
      ["--workload", id],
      ["--state-dir", join(directory, id)],
      ["--backend", "nftables"],
      ["--pods", "registry"],
      ["--nats-url", `nats://${SWITCH_ADDRESS}:${server.port}`],
      ["--keys", server.keysOf("everything")],
    ].flat(),
  });
}

/** Times a commit that reaches no host, until the control plane reports it as converged. */
async function timeConvergence({ operator, bus }: ControlPlane, edit: Edit): Promise<number> {
  const configSequence = ((await operator.head())?.inputs?.configSequence ?? 0n) + 1n;
  const sinceMs = performance.now();
  await makeEdit(operator, edit);
  while (!(await api(bus).call("status.convergence", { configSequence })).converged) {
    await setTimeout(1);
  }
  return performance.now() - sinceMs;
}
