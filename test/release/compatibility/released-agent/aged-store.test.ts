import { readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { MemoryBackend } from "@ringwall/agent/testing";
import { ALL_IN_ONE_NODE_OPTIONS } from "@ringwall/installation";
import { ALL_PARTITIONS } from "@ringwall/streams";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { rules, settle, WORKLOADS } from "../../../support/plane/estate.ts";
import { GuestHost } from "../../../support/plane/guest-host.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import type { ServiceProcess } from "../../../support/plane/service-process.ts";
import { cpuMs, statusKiB } from "../../../support/process-figures.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { reportState, type StateReport } from "../stored-state/fixture.ts";
import {
  awaitCheckpoints,
  checkpointedIds,
  deletedPod,
  injectTombstones,
} from "./aged-checkpoints.ts";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

const TOMBSTONES = 1_500_000;
const MIB = 1024 * 1024;
const POLL = { timeout: 480_000, interval: 1000 };
const VALUES = parse(readFileSync(join(ROOT, "deploy/helm/ringwall/values.yaml"), "utf8"));
const LIMIT_MIB = toMiB(VALUES.controlPlane.resources["control-plane"].limits.memory);
/** The hosts, the node and its pod. */
const LIVE = WORKLOADS.length + 2;

const cleanup = new AsyncDisposableStack();
let plane: ControlPlane;
let node: GuestHost;
let current: ServiceProcess;
let before: StateReport;
let agedBytes: number;

function toMiB(quantity: string): number {
  return Number.parseInt(quantity, 10) * (quantity.endsWith("Gi") ? 1024 : 1);
}

const peakMiB = (pid = 0) => Math.round(statusKiB(pid, "VmHWM") / 1024);
const report = () =>
  reportState({ read: async (...args) => JSON.parse(await plane.must(["--json", ...args])) });

async function checkpointBytes(): Promise<number> {
  return (await plane.bus.jsm.streams.info(plane.bus.names.stream("CHECKPOINTS"))).state.bytes;
}

async function startPod(id: string, address: string): Promise<void> {
  await node.setGuest(id, address);
  const labels = { app: "shop", role: "db" };
  await plane.operator.report({ id, labels, addresses: [address], host: node.id });
}

beforeAll(async () => {
  const root = await unpackRelease("e813421");
  cleanup.defer(() => rm(root, { recursive: true, force: true }));
  // In a container, Node limits its heap to half of the memory.
  const nodeArgs = [...ALL_IN_ONE_NODE_OPTIONS, `--max-old-space-size=${LIMIT_MIB / 2}`];
  const environment = { RINGWALL_KEEPER_CHECKPOINT_MS: "1000" };
  const settings = { "control-plane": { nodeArgs, environment } };
  plane = cleanup.use(await ControlPlane.start({ root, workloads: WORKLOADS, settings }));
  await settle(plane);
  node = cleanup.use(new GuestHost("node-1", plane.nats.url, plane.directory));
  await node.start({ release: { ...loadReleased(root, "agent/src/index.ts"), MemoryBackend } });
  await plane.operator.report({ id: node.id, labels: {}, addresses: ["10.31.0.1"] });
  await node.connect();
  await startPod("shop_live", "10.88.0.2");
  await plane.synced(LIVE);
  await awaitCheckpoints(plane.bus, ALL_PARTITIONS);
  before = await report();
  await plane.stop(["control-plane"]);
  await node.start();
  await node.connect();
  await injectTombstones(plane.bus, root, ALL_PARTITIONS, TOMBSTONES);
  agedBytes = await checkpointBytes();
}, 600_000);

afterAll(() => cleanup.disposeAsync());

describe("a store of 0.3.2 with 1,500,000 tombstones", { timeout: 600_000 }, () => {
  chained();

  it("opens with the default profile's heap, and serves its workloads unchanged", async () => {
    expect(agedBytes).toBeGreaterThan(2 * TOMBSTONES * deletedPod(0).id.length);
    // No periodic checkpoint may be what shrinks the store.
    current = await plane.add("control-plane", ["--checkpoint-ms", "3600000"]);
    await expect.poll(() => current.problem(), POLL).toMatch(/^$|^exited/);
    expect(current.pid, "the control plane has crashed").toBeDefined();
    process.stdout.write(`ready after ${Math.round(cpuMs(current.pid ?? 0) / 1000)} s of CPU\n`);
    await plane.synced(LIVE);
    expect(await report()).toMatchObject(before);
  });

  it("shrinks while nothing changes, and stays within the memory limits", async () => {
    await expect.poll(checkpointBytes, POLL).toBeLessThan(agedBytes / 15);
    const peak = peakMiB(current.pid);
    const sizes = [agedBytes, await checkpointBytes()].map((bytes) => (bytes / MIB).toFixed(1));
    process.stdout.write(`peak RSS ${peak} MiB; CHECKPOINTS ${sizes.join(" → ")} MiB\n`);
    expect(peak).toBeLessThan(LIMIT_MIB);
    expect(peakMiB(plane.nats.pid)).toBeLessThan(toMiB(VALUES.nats.resources.limits.memory));
    expect(await report()).toMatchObject(before);
  });

  it("gives a forgotten id a higher version after a restart, and delivers changes", async () => {
    const { id, version } = deletedPod(49);
    const isStored = async () => (await checkpointedIds(plane.bus)).has(id);
    await expect.poll(isStored, POLL).toBe(false);
    await current.stop();
    current.start();
    await plane.ready();
    await startPod(id, "10.88.0.3");
    await plane.synced(LIVE + 1);
    expect(node.link?.policyOf(id)?.policy.version).toBeGreaterThan(version);
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(6432));
    expect(node.rulesOf("10.88.0.3")).toMatchObject({
      inboundRules: [{ ports: [{ start: 6432 }] }],
    });
  });
});
