import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { MemoryBackend } from "@ringwall/agent/testing";
import { api } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane, DELIVERY_SERVICES } from "../../../support/plane/control-plane.ts";
import { rules } from "../../../support/plane/estate.ts";
import { GuestHost } from "../../../support/plane/guest-host.ts";
import { chained } from "../../../support/vitest/chained.ts";
import {
  awaitCheckpoints,
  checkpointedIds,
  deletedPod,
  injectTombstones,
} from "./aged-checkpoints.ts";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

const POLL = { timeout: 120_000, interval: 250 };
/** A pod that is deleted while its node is offline, so that the node keeps its policy. */
const STRANDED = "shop_db-0";
const STRANDED_ADDRESS = "10.88.1.2";
const PARTITION = partitionOf(STRANDED);
/** The partition's share of these needs checkpoints of two parts. */
const DELETED_PODS = 320_000;

const cleanup = new AsyncDisposableStack();
/** The partition's oldest tombstones, which are forgotten first. */
const forgotten = Array.from({ length: 2000 }, (_, n) => deletedPod(n)).filter(
  ({ id }) => partitionOf(id) === PARTITION,
);
/** The addresses of the pods on `node`, by id. */
const pods = new Map<string, string>();
let root: string;
let plane: ControlPlane;
let node: GuestHost;
let offlineNode: GuestHost;
let port = 5432;

const versionOn = (host: GuestHost, id: string) => Number(host.link?.policyOf(id)?.policy.version);
const currentRules = () => ({ inboundRules: [{ ports: [{ start: port }] }] });

async function startPod(host: GuestHost, id: string, address: string): Promise<void> {
  await host.setGuest(id, address);
  const labels = { app: "shop", role: "db" };
  await plane.operator.report({ id, labels, addresses: [address], host: host.id });
}

/** Starts a pod under a forgotten id and waits for its rules. Returns its version less its former one. */
async function bringBack(): Promise<number> {
  const { id, version } = forgotten[pods.size] ?? expect.unreachable();
  const address = `10.88.0.${pods.size + 2}`;
  pods.set(id, address);
  await startPod(node, id, address);
  await expect.poll(() => node.rulesOf(address), POLL).toMatchObject(currentRules());
  await expect.poll(() => versionOn(node, id), POLL).toBeGreaterThan(0);
  return versionOn(node, id) - version;
}

/** Changes the rules, which must be on the node as soon as `--wait` returns. */
async function changeRules(): Promise<void> {
  port += 1;
  const file = join(plane.directory, "rules.yaml");
  await writeFile(file, rules(port));
  await plane.must(["apply", "-f", file, "--wait=90"]);
  for (const address of pods.values()) expect(node.rulesOf(address)).toMatchObject(currentRules());
}

beforeAll(async () => {
  root = await unpackRelease("e813421");
  cleanup.defer(() => rm(root, { recursive: true, force: true }));
  const load = (file: string) => loadReleased(root, file);
  // All servers and clients of this process now use the old release's keys and permissions.
  const keys = await load("test-server/src/test-keys.ts").testKeys();
  const args = ["--checkpoint-ms", "1000", "--checkpoint-look-ms", "500"];
  const settings = { "version-keeper": { args } };
  plane = cleanup.use(await ControlPlane.start({ root, separate: DELIVERY_SERVICES, settings }));
  await plane.must(["apply", "-f", "-"], rules(port));
  const release = { ...load("agent/src/index.ts"), MemoryBackend };
  const startNode = async (n: number) => {
    const host = cleanup.use(new GuestHost(`node-${n}`, plane.nats.url, plane.directory));
    await host.start({ release });
    await plane.operator.report({
      id: host.id,
      labels: { role: "web" },
      addresses: [`10.30.0.${n}`],
    });
    await host.connect();
    return host;
  };
  node = await startNode(1);
  offlineNode = await startNode(2);
  await startPod(offlineNode, STRANDED, STRANDED_ADDRESS);
  await plane.synced(3);
  await changeRules();
  await changeRules();
  await offlineNode.start({ release });
  await api(plane.bus).call("workload.deregister", { id: STRANDED }, { partition: PARTITION });
  await changeRules();
  await awaitCheckpoints(plane.bus, [PARTITION]);
  await plane.spawn(["keys", "init", keys, "--url", plane.nats.url]);
  await plane.spawn(["keys", "apply", keys]);
  await plane.stop();
  await injectTombstones(plane.bus, root, [PARTITION], DELETED_PODS);
  for (const service of DELIVERY_SERVICES) await plane.add(service);
  await plane.ready();
  for (const host of [node, offlineNode]) await host.start();
  await node.connect();
}, 600_000);

afterAll(() => cleanup.disposeAsync());

// Both nodes have the state of the old agent.
describe("a store of 0.3.2 whose deleted pods are forgotten", { timeout: 300_000 }, () => {
  chained();

  it("gives a returning pod a higher version, and lists only real workloads", async () => {
    const ids = [STRANDED, ...forgotten.map(({ id }) => id)];
    const stored = async () =>
      [...(await checkpointedIds(plane.bus))].filter((id) => ids.includes(id));
    await expect.poll(stored, POLL).toEqual([]);
    expect(await bringBack()).toBeGreaterThan(0);
    await changeRules();
    const listed = (await plane.operator.statuses(30_000)).map(({ workload }) => workload);
    expect(listed.sort()).toEqual([node.id, offlineNode.id, ...pods.keys()].sort());
  });

  it("replaces the policy that a node has kept for a forgotten id", async () => {
    const kept = versionOn(offlineNode, STRANDED);
    expect(kept).toBeGreaterThan(1);
    await startPod(offlineNode, STRANDED, STRANDED_ADDRESS);
    await offlineNode.connect();
    await expect
      .poll(() => offlineNode.rulesOf(STRANDED_ADDRESS), POLL)
      .toMatchObject(currentRules());
  });
});
