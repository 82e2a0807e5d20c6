import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { KubeConfig } from "@kubernetes/client-node";
import { SERVICE_VERSION } from "@ringwall/bus";
import type { Pod } from "@ringwall/kubernetes";
import { ClusterServer, eventually } from "@ringwall/testkit";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { podJson } from "../testing/kubernetes-estate.ts";
import { type Cluster, createClusterClient } from "./cluster.ts";
import { readPodCache } from "./pod-cache-file.ts";
import { POD_CACHE_FILE, PodLister, type PodListerDeps } from "./pod-lister.ts";

const { signal } = new AbortController();

let server: ClusterServer;
let cluster: Cluster;
let directory: string;
let file: string;
let logged: string[];

beforeEach(async () => {
  server = new ClusterServer();
  const config = new KubeConfig();
  config.loadFromString(JSON.stringify(await server.start()));
  cluster = await createClusterClient(config);
  directory = mkdtempSync(join(tmpdir(), "ringwall-pods-"));
  file = join(directory, POD_CACHE_FILE);
  logged = [];
  for (const name of ["a", "b", "c"]) server.put(pod(name));
});
afterEach(async () => {
  await server.stop();
  rmSync(directory, { recursive: true });
});

function pod(name: string, app = "web"): object {
  return podJson({ namespace: "shop", name, labels: { app }, ips: ["10.0.0.1"] });
}

/** Advances the cluster's version without changing a pod. */
function renewLease(times = 1): void {
  for (let at = 0; at < times; at += 1) server.put({ kind: "Lease", metadata: { name: "node" } });
}

function lister(pods: () => readonly Pod[] | undefined, more: Partial<PodListerDeps> = {}) {
  const log: PodListerDeps["log"] = (_level, message, fields) =>
    logged.push(Object(fields).reason ?? message);
  return new PodLister(
    { cluster, log, stateDirectory: directory, cacheFromPods: 2, ...more },
    pods,
  );
}

/** Gets the pods and caches them, as a registrar does that starts and stops. */
async function run(more?: Partial<PodListerDeps>): Promise<readonly Pod[]> {
  const each: PodLister = lister(() => items, more);
  const { items } = await each.list(signal);
  await each.keepCache(AbortSignal.abort());
  return items;
}

/** Expects a restart to get the pods of a real list, with this many lists and this last log line. */
async function expectRestart(
  lists: number,
  line: RegExp,
  more?: Partial<PodListerDeps>,
): Promise<void> {
  const wanted = await run({ stateDirectory: undefined });
  const before = server.podLists;
  const byUid = (pods: readonly Pod[]) => Object.fromEntries(pods.map((each) => [each.uid, each]));
  expect(byUid(await run(more))).toEqual(byUid(wanted));
  expect(server.podLists - before).toBe(lists);
  expect(logged.at(-1)).toMatch(line);
}

describe("cached pods", () => {
  it("replace the list of an unchanged cluster, without a bookmark", async () => {
    server.sendsBookmarks = false;
    await run();
    await expectRestart(0, /resumed/);
  });

  it("follow changes, through several restarts", async () => {
    for (let at = 0; at < 600; at += 1) server.put(pod(`replica-${at}`));
    await run();
    server.delete(pod("replica-599"));
    server.put(pod("a", "db"));
    server.put(pod("d"));
    await expectRestart(0, /resumed/);
    server.delete(pod("d"));
    renewLease();
    await expectRestart(0, /resumed/);
    await expectRestart(0, /resumed/);
  });

  it("leave changes during the replay to the next watch", async () => {
    await run();
    renewLease();
    const summary: Cluster["summary"] = (...args) =>
      cluster.summary(...args).finally(() => server.put(pod("late")));
    await expectRestart(0, /resumed/, { cluster: { ...cluster, summary } });
  });

  it("are tried again after the API server has failed, but not for a later list", async () => {
    await run();
    const restarted = lister(() => undefined);
    server.failures = 1;
    await expect(restarted.list(signal)).rejects.toThrow();
    await restarted.list(signal);
    expect(server.podLists).toBe(1);
    await restarted.list(signal);
    expect(server.podLists).toBe(2);
  });

  it("are not used once their version has expired", async () => {
    await run();
    server.delete(pod("a"));
    server.compact();
    await expectRestart(1, /expired/);
  });

  it("are not used unless the API server confirms that the replay is complete", async () => {
    await run();
    server.sendsBookmarks = false;
    renewLease();
    await expectRestart(1, /did not confirm/);
  });

  it("are not used if the API server does not count its pods", async () => {
    await run();
    const summary: Cluster["summary"] = async (...args) => ({
      ...(await cluster.summary(...args)),
      count: undefined,
    });
    await expectRestart(1, /does not count/, { cluster: { ...cluster, summary } });
  });

  it("are not used for another cluster with the same versions and number of pods", async () => {
    await run();
    const other = new ClusterServer();
    await using stack = new AsyncDisposableStack();
    const config = new KubeConfig();
    config.loadFromString(JSON.stringify(await other.start()));
    stack.defer(() => other.stop());
    for (const name of ["x", "y"]) other.put(pod(name));
    other.put(pod("y", "db"));
    other.put(pod("z"));
    const pods = await run({ cluster: await createClusterClient(config) });
    expect(pods.map(({ name }) => name)).toEqual(["x", "y", "z"]);
    expect(logged).toEqual(["the cluster has another history"]);
  });

  it.each([
    [0, /newer than the cluster/],
    [9, /another history/],
  ])("are not used after a restore has undone a change, %i versions later", async (later, line) => {
    const restore = server.backup();
    server.put(pod("a", "db"));
    await run();
    restore();
    renewLease(later);
    await expectRestart(1, line);
  });

  it("are not used after a restore has undone a deletion", async () => {
    const restore = server.backup();
    server.delete(pod("a"));
    await run();
    restore();
    renewLease(9);
    await expectRestart(1, /leads to 2 pods, but the cluster has 3/);
  });

  const rewritten = (edit: (text: string) => string) => (bytes: Buffer) =>
    zstdCompressSync(edit(zstdDecompressSync(bytes).toString()));

  it.each<[string, (bytes: Buffer) => Buffer]>([
    ["is empty", () => Buffer.alloc(0)],
    ["is cut short", (bytes) => bytes.subarray(0, bytes.length / 2)],
    [
      "has a wrong checksum",
      (bytes) => Buffer.from(bytes.map((byte, at) => (at === bytes.length - 1 ? ~byte : byte))),
    ],
    ["is not compressed", () => Buffer.from("{}\n")],
    ["has only its header", rewritten((text) => text.slice(0, text.indexOf("\n") + 1))],
    ["is from another release", rewritten((text) => text.replace(SERVICE_VERSION, "0.0.1"))],
  ])("are not used, and are replaced, if the file %s", async (_name, damage) => {
    await run();
    writeFileSync(file, damage(readFileSync(file)));
    await expectRestart(1, /^(?!.*resumed)/);
    await expectRestart(0, /resumed/);
  });

  it("are saved periodically, but not while a list is applied", async () => {
    const stop = new AbortController();
    let pods: readonly Pod[] | undefined;
    let attempts = 0;
    const currentPods = () => {
      attempts += 1;
      return pods;
    };
    const running = lister(currentPods, { saveIntervalMs: 1 });
    const { items } = await running.list(signal);
    const keeping = running.keepCache(stop.signal);
    await eventually("two attempts", () => attempts > 1);
    expect(existsSync(file)).toBe(false);
    const cached = async () => (await readPodCache(file, signal).catch(() => [])).length;
    pods = items;
    await eventually("three pods", cached, (count) => count === 3);
    pods = items.slice(1);
    running.podChanged();
    await eventually("two pods", cached, (count) => count === 2);
    stop.abort();
    await keeping;
  });

  it("are not kept for a small cluster", async () => {
    await run();
    await run({ cacheFromPods: 4 });
    expect(existsSync(file)).toBe(false);
  });

  it("cause only a warning if they can't be written", async () => {
    writeFileSync(file, "");
    expect(await run({ stateDirectory: file })).toHaveLength(3);
    expect(logged.at(-1)).toMatch(/can't be cached/);
  });
});
