// The agent of 0.6.2 cannot read a policy with a TCPRoute, and a tenant's route must not hold up
// its pods' firewall.

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { FileStore, GuestFileStore } from "@ringwall/agent";
import { nodeRoutes, withNodeRoutes } from "@ringwall/rendered";
import { freePort } from "@ringwall/testkit";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { pod, route, service } from "../../../support/kubernetes/route-objects.ts";
import { type Cluster, startCluster } from "../../../support/plane/cluster.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { ADMITTED } from "../../../support/plane/estate.ts";
import { ServiceProcess } from "../../../support/plane/service-process.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { unpackRelease } from "./unpack-release.ts";

chained();

const POLL = { timeout: 120_000, interval: 500 };
const TOO_OLD = /agent too old for the cluster's routes: ([\w-]+(?:, [\w-]+)*)/;
const OFFICE = "10.99.0.0/16";
const SHARES = ["1 tcp/10.4.0.2:8080@80", "99 tcp/10.4.0.1:8080@80"];

/** Node 1 has the backends, and always the current agent. Each node N has the caller `shop/web-N`. */
const [CURRENT, FIRST, LATE] = [1, 2, 3];

const cleanup = new AsyncDisposableStack();
const agents = new Map<number, ServiceProcess>();
let cluster: Cluster;
let plane: ControlPlane;
let oldRelease: string;
let port = 5431;

/** Replaces a node's agent with that of another release, or of this one, on the same state directory. */
async function runAgent(n: number, root?: string): Promise<void> {
  await agents.get(n)?.stop();
  const name = `node-${n}`;
  const estate = join(plane.directory, `${name}.json`);
  const entry = { workload: name, addresses: [`10.30.0.${n}`], guests: true };
  await writeFile(estate, JSON.stringify([entry]));
  const agent = new ServiceProcess({
    ...(root !== undefined && { root }),
    service: "agent",
    name,
    args: [
      ...["--estate", estate, "--state-dir", join(plane.directory, "agents")],
      ...["--backend", "file", "--keys", plane.nats.keysOf("everything")],
    ],
    environment: { RINGWALL_NATS_URL: plane.nats.url },
    logFile: join(plane.directory, `${name}.log`),
    httpPort: await freePort(),
  });
  cleanup.defer(() => agent.kill());
  agents.set(n, agent);
  agent.start();
}

async function addNode(n: number): Promise<void> {
  const nodeName = `node-${n}`;
  cluster.server.put({ kind: "Node", metadata: { name: nodeName } });
  cluster.server.put({ ...pod("shop", `web-${n}`, `10.4.${n}.9`), spec: { nodeName } });
  await plane.must(["workload", "admit", nodeName, "--node", ...ADMITTED]);
}

/** Waits until every node that has an agent, its caller and the two backends are SYNCED. */
const synced = () => plane.synced(2 * agents.size + 2);

/** Describes the policy that a node's agent has installed for its caller. */
async function installed(n: number) {
  const [node, directory] = [`node-${n}`, join(plane.directory, "agents", `node-${n}`)];
  const { saved } = await new GuestFileStore(node, directory).load();
  const { record } = await new FileStore(node, directory).load();
  const own = saved.guests.get(`shop_web-${n}`)?.body.policy;
  const policy = own && withNodeRoutes(own, nodeRoutes(record?.policy));
  const rule = policy?.inboundRules.find(({ peerCidrs }) => peerCidrs.includes(OFFICE));
  return {
    mode: policy?.mode,
    port: rule?.ports[0]?.start,
    shares: policy?.outboundRoutes
      .flatMap(({ splits }) => splits)
      .map(({ weight, endpoints }) => `${weight} ${endpoints.join(" ")}`)
      .sort(),
  };
}

function policyWith(shares: readonly string[]) {
  return { mode: EnforcementMode.ENFORCED, port, shares };
}

/** Opens another port of the callers, and waits until every agent has confirmed it. */
async function changeFirewall(): Promise<void> {
  port += 1;
  const documents = `kind: Inventory
name: callers
selector: kubernetes.io/namespace=shop
mode: enforced
---
kind: Ruleset
name: callers
scope: kubernetes.io/namespace=shop
rules:
  - name: office
    peers: [{ cidr: ${OFFICE} }]
    entries: [{ protocol: tcp, ports: ["${port}"] }]
`;
  await plane.must(["apply", "-f", "-", "--wait=120"], documents);
}

/** Waits until `status` and `doctor` name exactly these nodes as too old. */
async function expectOldNodes(ids: string | undefined): Promise<void> {
  for (const command of ["status", "doctor"]) {
    const named = async () => {
      const text = (await plane.ringwall([command])).stdout.replace(/\s+/g, " ");
      return { isComplete: text.includes("gateway routes"), ids: TOO_OLD.exec(text)?.[1] };
    };
    await expect.poll(named, { ...POLL, message: command }).toEqual({ isComplete: true, ids });
  }
}

async function renderedPolicy(n: number): Promise<string> {
  return (await plane.ringwall(["get", "policy", `shop_web-${n}`, "--json"])).stdout;
}

beforeAll(async () => {
  oldRelease = await unpackRelease("910b0aec");
  cleanup.defer(() => rm(oldRelease, { recursive: true, force: true }));
  cluster = cleanup.use(await startCluster());
  const { server } = cluster;
  server.forbidden.clear();
  server.gatewayVersions.set("TCPRoute", ["v1"]);
  for (const name of ["pay", "shop"]) server.put({ kind: "Namespace", metadata: { name } });
  server.put(pod("pay", "stable", "10.4.0.1"));
  server.put(pod("pay", "canary", "10.4.0.2"));
  server.put(service("api", "stable", "10.96.0.1"));
  server.put(service("canary", "canary", "10.96.0.2"));
  const environment = { ...cluster.environment, RINGWALL_GATEWAY_ROUTES: "on" };
  plane = cleanup.use(await ControlPlane.start({ settings: { "control-plane": { environment } } }));
  for (const n of [CURRENT, FIRST]) await addNode(n);
  await runAgent(CURRENT);
  await runAgent(FIRST, oldRelease);
  await changeFirewall();
  await synced();
}, 400_000);

afterAll(() => cleanup.disposeAsync());

describe("a TCPRoute and the agent of 0.6.2", { timeout: 400_000 }, () => {
  it("a new route leaves that agent's pods synced, and their firewall follows changes", async () => {
    await expectOldNodes(undefined);
    const before = await renderedPolicy(FIRST);
    expect(before).toContain(OFFICE);
    cluster.server.put(route("pay/api", { api: 99, canary: 1 }));
    await expect.poll(() => installed(CURRENT), POLL).toEqual(policyWith(SHARES));
    await expectOldNodes("node-2");
    await synced();
    // Versions only rise, so the pod never had one that its agent could not take.
    expect(JSON.parse(await renderedPolicy(FIRST)).policy).toEqual(JSON.parse(before).policy);

    await changeFirewall();
    expect(await installed(FIRST)).toEqual(policyWith([]));
    expect(await installed(CURRENT)).toEqual(policyWith(SHARES));
  });

  it("an agent that joins later gets its pods' policies without the route", async () => {
    await addNode(LATE);
    await expect.poll(() => renderedPolicy(LATE), POLL).toContain("10.4.0.2:8080@80");
    await runAgent(LATE, oldRelease);
    await synced();
    expect(await installed(LATE)).toEqual(policyWith([]));
    await expectOldNodes("node-2, node-3");
    await changeFirewall();
    expect(await installed(LATE)).toEqual(policyWith([]));
  });

  it("the pods get the route once this release's agent takes over", async () => {
    await runAgent(FIRST);
    await expect.poll(() => installed(FIRST), POLL).toEqual(policyWith(SHARES));
    await expectOldNodes("node-3");
    expect(await installed(LATE)).toEqual(policyWith([]));
    await runAgent(LATE);
    await expect.poll(() => installed(LATE), POLL).toEqual(policyWith(SHARES));
    await expectOldNodes(undefined);
    await synced();
  });

  it("the pods lose only the route when their agent is downgraded", async () => {
    await runAgent(FIRST, oldRelease);
    await expect.poll(() => installed(FIRST), POLL).toEqual(policyWith([]));
    await expectOldNodes("node-2");
    await synced();
    await changeFirewall();
    expect(await installed(FIRST)).toEqual(policyWith([]));
  });
});
