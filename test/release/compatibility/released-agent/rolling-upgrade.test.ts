import { once } from "node:events";
import { rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { MemoryBackend } from "@ringwall/agent/testing";
import { api } from "@ringwall/bus";
import type { ServiceName } from "@ringwall/keys";
import { partitionOf } from "@ringwall/streams";
import { AgentState, AgentStateSchema, EnforcementMode } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_KERNEL } from "../../../../packages/host/flow-recorder/src/guests/guest-flow-source.ts";
import { document } from "../../../support/chaos/estate.ts";
import type { Cluster } from "../../../support/plane/cluster.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { rules } from "../../../support/plane/estate.ts";
import { GuestHost } from "../../../support/plane/guest-host.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { startFixtureCluster } from "../stored-state/fixture-cluster.ts";
import { loadReleased, PREVIOUS_COMMIT, unpackRelease } from "./unpack-release.ts";

const POLL = { timeout: 60_000, interval: 250 };
const CALL = { timeoutMs: 30_000 };
const ALERT_DELAY_MS = 3000;
/** A version-keeper that ignored rows of STATUS after 60 s would resolve its alert two delays later. */
const ALERT_IDLE_MS = 60_000 + 4 * ALERT_DELAY_MS;
/** A flow-keeper allows flow data to lag by 180 s. Setting its clock ahead leaves this much. */
const FLOW_LAG_MS = 30_000;
const CLOCK_AHEAD = `const now = Date.now; Date.now = () => now() + ${180_000 - FLOW_LAG_MS};`;
/** A kernel that sees no traffic. */
const QUIET = { boot: "test", readMs: 3000 };
/** Addresses, and so peer sets, recur after this many generations. */
const CYCLE = 3;
const INSTANCE = { old: 1, new: 2 };

const cleanup = new AsyncDisposableStack();
const alerts: string[] = [];
let cluster: Cluster;
let plane: ControlPlane;
/** Host n runs the guest db-n. Host 0 has the old agent. */
let hosts: [GuestHost, GuestHost];
let port = 5432;
let generation = 0;
let web: { id: string; host: GuestHost; pod: object } | undefined;
let recordedSinceMs: number;

const dbAddress = (n: number) => `10.88.${n}.2`;
const webAddress = () => `10.88.9.${10 + (generation % CYCLE)}`;
const podAddress = () => `10.4.0.${10 + (generation % CYCLE)}`;

async function startOldRelease(): Promise<void> {
  const root = await unpackRelease(PREVIOUS_COMMIT);
  cleanup.defer(() => rm(root, { recursive: true, force: true }));
  const load = (file: string) => loadReleased(root, file);
  // All servers and clients of this process now use the old release's keys and permissions.
  const keys = await load("test-server/src/test-keys.ts").testKeys();
  const sink = await startAlertSink();
  cluster = cleanup.use(await startFixtureCluster());
  plane = await ControlPlane.start({
    root,
    separate: true,
    environment: { RINGWALL_ALERT_HOSTS: sink, RINGWALL_ALERT_DELAY_MS: `${ALERT_DELAY_MS}` },
    settings: {
      registrar: { environment: cluster.environment },
      "flow-keeper": { nodeArgs: ["--import", `data:text/javascript,${CLOCK_AHEAD}`] },
    },
  });
  cleanup.defer(() => plane.close());
  expect(plane.nats.keysOf("")).toBe(keys);

  const createHost = (id: string) =>
    cleanup.use(new GuestHost(id, plane.nats.url, plane.directory));
  hosts = [createHost("host-0"), createHost("host-1")];
  const release = { ...load("agent/src/index.ts"), MemoryBackend };
  const noKernel = load("flow-recorder/src/guests/guest-flow-source.ts").NO_KERNEL;
  await hosts[0].start({ release, flowSource: { ...noKernel, ...QUIET } });
  await hosts[1].start({ flowSource: { ...NO_KERNEL, ...QUIET } });
  const ops = document("alert-sink", "ops", { kind: "AlertSink", url: `http://${sink}/` });
  await plane.operator.commit([ops], "Add a sink");
  for (const [n, host] of hosts.entries()) {
    await plane.operator.report({ id: host.id, labels: {}, addresses: [`10.30.0.${n + 1}`] });
    await host.connect();
    await startGuest(`db-${n}`, "db", host, dbAddress(n));
  }
  await plane.must(["apply", "-f", "-", "--expect-closed=2"], rules(port));
}

/** Collects notifications in `alerts`. Returns the sink's host and port. */
async function startAlertSink(): Promise<string> {
  const seen = new Set<string>();
  const server = createServer(async (request, response) => {
    const { id, event, status } = (await json(request)) as Record<
      "id" | "event" | "status",
      string
    >;
    if (!seen.has(id)) alerts.push(`${event} ${status}`);
    seen.add(id);
    response.writeHead(204).end();
  });
  await once(cleanup.use(server).listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function startGuest(id: string, role: string, host: GuestHost, address: string) {
  await host.setGuest(id, address);
  const labels = { app: "shop", role };
  await plane.operator.report({ id, labels, addresses: [address], host: host.id });
}

/** Describes what each host lets in to its database. */
function allowed(): string[] {
  return hosts.map((host, n) => {
    const policy = host.rulesOf(dbAddress(n));
    if (typeof policy !== "object" || policy.mode !== EnforcementMode.ENFORCED) return "unenforced";
    return policy.inboundRules.map((rule) => `${rule.peerCidrs} on ${rule.ports[0]?.start}`).join();
  });
}

const wanted = () => hosts.map(() => `${podAddress()}/32,${webAddress()}/32 on ${port}`);

/** Replaces the databases' peers: a guest by one on the other host, and a pod of the cluster. */
async function churn(): Promise<void> {
  const former = web;
  generation += 1;
  const name = `web-${generation}`;
  const pod = {
    kind: "Pod",
    metadata: { namespace: "shop", name, uid: name, labels: { role: "web" } },
    spec: { nodeName: "node-1" },
    status: { phase: "Running", podIP: podAddress() },
  };
  cluster.server.put(pod);
  web = { id: name, host: hosts[generation % 2 === 0 ? 0 : 1], pod };
  await startGuest(web.id, "web", web.host, webAddress());
  if (former !== undefined) {
    const { id, host } = former;
    cluster.server.delete(former.pod);
    const deregister = () =>
      api(plane.bus).call("workload.deregister", { id }, { partition: partitionOf(id) });
    await expect
      .poll(async () => (await deregister()).error?.code, POLL)
      .toBeOneOf([undefined, "not_found"]);
    await host.setGuest(id);
  }
  await expect.poll(allowed, POLL).toEqual(wanted());
}

/** Changes the rules, which must be on the hosts as soon as `--wait` returns. */
async function changeRules(): Promise<void> {
  port += 1;
  await plane.must(["apply", "-f", "-", "--wait=60"], rules(port));
  expect(allowed()).toEqual(wanted());
}

/** Returns the distinct answers of a service's instances. NATS picks one at random for each call. */
async function askEach(ask: () => Promise<string>): Promise<string[]> {
  const answers = new Set<string>();
  for (let n = 0; n < 12; n += 1) answers.add(await ask());
  return [...answers];
}

/** Describes the last commit's progress. Leaves out the cluster's pods, whose node has no agent. */
async function fleetStates(): Promise<string[]> {
  const configSequence = (await plane.operator.head())?.inputs?.configSequence ?? 0n;
  const ids = ["host-0", "host-1", "db-0", "db-1", `web-${generation}`];
  return askEach(async () => {
    const { workloads } = await api(plane.bus).call("status.list", { ids }, CALL);
    const { converged } = await api(plane.bus).call("status.convergence", { configSequence }, CALL);
    const unsynced = workloads
      .filter(({ state }) => state !== AgentState.SYNCED)
      .map(({ workload, state }) => `${workload} ${AgentStateSchema.value[state]?.localName}`);
    return [`${workloads.length} listed`, converged ? "converged" : "waiting", ...unsynced].join(
      ", ",
    );
  });
}

const converged = () => expect.poll(fleetStates, POLL).toEqual(["5 listed, converged"]);

async function flowsAreComplete(): Promise<void> {
  const request = { filter: { ids: ["cache", "db-0"] }, sinceUnixMs: BigInt(recordedSinceMs) };
  const read = async () => {
    const { records, missing } = await api(plane.bus).call("flow.list", request, CALL);
    const gaps = missing.map(({ workload, reason }) => `${workload}: ${reason}`);
    return [...new Set(records.map(({ workload }) => workload)), ...gaps].join(", ");
  };
  await expect.poll(() => askEach(read), POLL).toEqual(["cache, db-0"]);
}

async function setBypass(problem: string): Promise<void> {
  hosts[1].guests.backend.bypass = problem;
  await hosts[1].guests.enforcer.check();
}

async function addNew(service: ServiceName, args: readonly string[] = []): Promise<void> {
  await plane.add(service, args);
  await churn();
  await plane.ready();
  await churn();
  await changeRules();
}

async function stop(service: ServiceName, release: "old" | "new"): Promise<void> {
  await Promise.all([plane.process(service, INSTANCE[release]).stop(), churn()]);
  await plane.ready();
  await changeRules();
}

/** Moves every session to one gateway, and starts the other again. */
async function moveSessionsTo(release: "old" | "new"): Promise<void> {
  await stop("agent-gateway", release === "old" ? "new" : "old");
  for (const gateway of plane.instances("agent-gateway")) gateway.start();
  await plane.ready();
  await converged();
  const { name } = plane.process("agent-gateway", INSTANCE[release]);
  const { workloads } = await api(plane.bus).call("status.list", { ids: ["db-0", "db-1"] }, CALL);
  for (const { gateway } of workloads) expect(gateway).toContain(name);
}

beforeAll(startOldRelease, 300_000);
// Closing the control plane fails if NATS has refused a service anything.
afterAll(() => cleanup.disposeAsync());

// The gateway goes first, because the documented order would never put an old version-keeper beside it.
describe("a rolling upgrade from the previous release", { timeout: 300_000 }, () => {
  chained();

  it("old and new gateways report each other's guests", async () => {
    await churn();
    await addNew("agent-gateway");
    await converged();
    await moveSessionsTo("new");
    await churn();
    await changeRules();
    await converged();
    expect(alerts).toEqual([]);
  });

  it("old services keep the state of idle guests, one of which is not enforced", async () => {
    if (web?.host === hosts[1]) await churn();
    await setBypass("bridged packets skip netfilter");
    const degraded = ["5 listed, waiting, db-1 DEGRADED"];
    await expect.poll(fleetStates, POLL).toEqual(degraded);
    port += 1;
    const { code, stdout, stderr } = await plane.ringwall(
      ["apply", "-f", "-", "--wait=3"],
      rules(port),
    );
    expect(code, stdout + stderr).toBe(7);

    await sleep(ALERT_IDLE_MS);
    expect(await fleetStates()).toEqual(degraded);
    const status = JSON.parse((await plane.ringwall(["status", "--json"])).stdout);
    expect(status.agents).toMatchObject({ SYNCED: 4, DEGRADED: 1 });
    expect(alerts).toEqual(["host-degraded firing"]);

    await setBypass("");
    await converged();
    await expect.poll(() => alerts.slice(1), POLL).toEqual(["host-degraded resolved"]);
    // After its gap, db-1 reports no flows for ten minutes, so another guest stands for its host.
    await startGuest("cache", "cache", hosts[1], "10.88.1.3");
    recordedSinceMs = Date.now() + 20_000;
  });

  it("the old renderer stores again what the new version-keeper has evicted", async () => {
    await addNew("version-keeper", ["--content-bytes", "1000", "--checkpoint-look-ms", "500"]);
    await stop("version-keeper", "old");
    const deleted = () =>
      plane.process("version-keeper", INSTANCE.new).metric("ringwall_content_deleted_total");
    await expect.poll(deleted, POLL).toBeGreaterThan(0);
    // A restart empties the gateway's cache, so that it has to ask for evicted sets.
    await plane.process("agent-gateway").stop();
    plane.process("agent-gateway").start();
    await plane.ready();
    for (const release of ["old", "new"] as const) {
      await moveSessionsTo(release);
      for (let n = 0; n < CYCLE; n += 1) await churn();
      const gateway = plane.process("agent-gateway", INSTANCE[release]);
      // On a busy machine, a set can recur before it has been evicted.
      const wants = () => gateway.metric("ringwall_content_wants_total");
      for (let n = 0; n < 5 * CYCLE && (await wants()) === 0; n += 1) await churn();
      expect(await wants()).toBeGreaterThan(0);
    }
    await stop("agent-gateway", "old");
  });

  it.each(["registrar", "renderer"] as const)("the new %s takes over", async (service) => {
    await addNew(service);
    await stop(service, "old");
    await converged();
  });

  it("the old flow-keeper, as the last old service, has complete flows of idle guests", async () => {
    await sleep(FLOW_LAG_MS + 10_000);
    await flowsAreComplete();
  });

  it("the upgrade ends without a gap in the flows, a false alert or a changed stream", async () => {
    await addNew("flow-keeper");
    await stop("flow-keeper", "old");
    await flowsAreComplete();
    await hosts[0].start();
    expect(allowed()).toEqual(wanted());
    await hosts[0].connect();
    await churn();
    await converged();
    expect(JSON.parse(await plane.must(["topology", "diff", "--json"])).changes).toEqual([]);
    expect(alerts).toEqual(["host-degraded firing", "host-degraded resolved"]);
  });
});
