import { freePort, type NatsServer, startNats } from "@ringwall/testkit";
import { AgentProcess } from "../../support/chaos/agent-process.ts";
import { Estate } from "../../support/chaos/estate.ts";
import { FaultyProxy } from "../../support/chaos/faulty-proxy.ts";
import { Fleet } from "../../support/chaos/fleet.ts";
import { NatsCluster } from "../../support/chaos/nats-cluster.ts";
import { SmallDisk } from "../../support/chaos/small-disk.ts";
import { VersionLog } from "../../support/chaos/version-log.ts";
import { Witness } from "../../support/chaos/witness.ts";
import { Writer } from "../../support/chaos/writer.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { type GroundKind, type Scenario, Skipped } from "./scenario.ts";
import { type Size, Trial, type TrialDeps } from "./trial.ts";

const INSTANCES = 2;
const CONNECTIONS = 4;
const AGENTS_PER_CONNECTION = 40;
const DISK_MEGABYTES = 48;
const FLEET = { ci: 32, full: 200 } as const;
const ON_DISK = { ci: 4, full: 16 } as const;

type Below = Pick<TrialDeps, "server" | "monitorPort" | "cluster" | "proxy" | "disk">;

/**
 * The test fixture of a scenario: NATS, a control plane and its agents, all on the latest policy.
 */
export class Ground {
  readonly trial: Trial;
  readonly kind: GroundKind;

  private constructor(trial: Trial, kind: GroundKind) {
    this.trial = trial;
    this.kind = kind;
  }

  /**
   * Starts the fixture and waits until every agent has its policy. Throws Skipped if this machine
   * cannot provide it.
   */
  static async build(scenario: Scenario, size: Size): Promise<Ground> {
    const kind = scenario.ground ?? "shared";
    const below = await buildBelow(kind);
    const { server, cluster, proxy } = below;
    const url = cluster?.url ?? server.url;
    const plane = await ControlPlane.start({
      nats: server,
      url,
      separate: DELIVERY_SERVICES,
      instances: INSTANCES,
      settings: scenario.settings ?? {},
      ...(kind === "proxied" && proxy !== undefined ? { servicesUrl: proxy.url } : {}),
      environment: { RINGWALL_REPLICAS: String(cluster?.nodes.length ?? 1) },
    });
    const inFleet = scenario.agents?.(size) ?? FLEET[size];
    const estate = new Estate(inFleet + ON_DISK[size]);
    const witness = new Witness(estate);
    const writer = new Writer(plane.operator, estate);
    await plane.operator.commit(estate.documents(), "the estate");
    await plane.operator.reportAll(estate.reported());
    const [fleet, agents] = await Promise.all([
      Fleet.start({
        url: kind === "proxied-agents" && proxy !== undefined ? proxy.url : url,
        connections: Math.max(CONNECTIONS, Math.ceil(inFleet / AGENTS_PER_CONNECTION)),
        workloads: estate.agents.slice(0, inFleet),
        witness,
      }),
      AgentProcess.start(url, estate.agents.slice(inFleet)),
    ]);
    const log = new VersionLog();
    const trial = new Trial({
      size,
      plane,
      estate,
      witness,
      writer,
      log,
      fleet,
      agents,
      ...below,
    });
    await plane.ready();
    await trial.atHead();
    return new Ground(trial, kind);
  }

  /** Stops everything. Keeps the services' logs if `keepLogs` is true. */
  async tearDown(keepLogs: boolean): Promise<void> {
    const { plane, fleet, agents, server, cluster, proxy, disk, writer } = this.trial.deps;
    await writer.stop().catch(() => undefined);
    await agents.stop();
    await fleet.stop();
    await plane.close(keepLogs);
    await proxy?.close();
    await (cluster ?? server).stop();
    await disk?.unmount();
  }
}

async function buildBelow(kind: GroundKind): Promise<Below> {
  switch (kind) {
    case "cluster": {
      const cluster = await NatsCluster.start();
      return { server: first(cluster.nodes), cluster };
    }
    case "proxied":
    case "proxied-agents": {
      const server = await startNats();
      return { server, proxy: await FaultyProxy.start(server.port) };
    }
    case "small-disk": {
      const disk = await SmallDisk.mount(DISK_MEGABYTES);
      if (typeof disk === "string") throw new Skipped(disk);
      // Set JetStream's limit above the disk's size, so that the server runs into a real full disk.
      const jetstream = "max_file_store: 10GB";
      return { server: await startNats({ storeDir: `${disk.directory}/store`, jetstream }), disk };
    }
    default: {
      const monitorPort = await freePort();
      const config = `http: "127.0.0.1:${monitorPort}"`;
      return { server: await startNats({ config }), monitorPort };
    }
  }
}

function first(nodes: readonly NatsServer[]): NatsServer {
  const [node] = nodes;
  if (node === undefined) throw new Error("the cluster has no node");
  return node;
}
