import { KubeConfig } from "@kubernetes/client-node";
import { ClusterServer } from "@ringwall/testkit";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { podJson } from "../testing/kubernetes-estate.ts";
import { createClusterClient } from "./cluster.ts";
import { followCluster } from "./cluster-feed.ts";

const { pauses, client } = vi.hoisted(() => ({
  pauses: [] as number[],
  client: { idleMs: 30_000 },
}));

// Record the back-off pauses instead of waiting for them.
vi.mock("node:timers/promises", async (original) => {
  const timers = await original<typeof import("node:timers/promises")>();
  const setTimeout = (delayMs: number) => {
    pauses.push(delayMs);
    return timers.setTimeout(1);
  };
  return { ...timers, setTimeout };
});

// The client has no option for the time after which it ends a silent watch.
vi.mock("@kubernetes/client-node", async (original) => {
  const library = await original<typeof import("@kubernetes/client-node")>();
  class Watch extends library.Watch {
    constructor(config: KubeConfig) {
      super(config);
      Object.assign(this, { requestTimeoutMs: client.idleMs });
    }
  }
  return { ...library, Watch };
});

const DEADLINE = { timeout: 60_000 };
const POD = podJson({ namespace: "shop", name: "a", labels: {}, ips: ["10.0.0.1"] });

let server: ClusterServer;
let stop: AbortController;
let running: Promise<void>;
let failures: string[];
let changes: number;
let watches: number;
let watched: Set<string>;

beforeEach(() => {
  server = new ClusterServer();
  stop = new AbortController();
  failures = [];
  changes = 0;
  watches = 0;
  watched = new Set();
  client.idleMs = 30_000;
});
afterEach(async () => {
  stop.abort();
  await running;
  await server.stop();
  vi.restoreAllMocks();
});

/** Follows the server. On the feed's clock, every watch lasts for `watchMs`. */
async function follow(watchMs: number, requestTimeoutMs?: number): Promise<void> {
  const config = new KubeConfig();
  config.loadFromString(JSON.stringify(await server.start()));
  const cluster = await createClusterClient(config, requestTimeoutMs);
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  pauses.length = 0;
  running = followCluster(
    {
      ...cluster,
      watch: (...call) => {
        watches += 1;
        watched.add(call[0]);
        return cluster.watch(...call).finally(() => {
          nowMs += watchMs;
        });
      },
    },
    {
      listed: () => undefined,
      changed: () => {
        changes += 1;
      },
      failed: (_kind, detail) => failures.push(detail),
    },
    stop.signal,
  );
}

async function watching(): Promise<void> {
  await expect.poll(() => server.watches, DEADLINE).toBe(2);
}

describe("a cluster feed", () => {
  it("resumes without a pause after the client ends a silent watch", async () => {
    client.idleMs = 200;
    await follow(30_000);
    await expect.poll(() => watches, DEADLINE).toBeGreaterThan(6);
    expect({ pauses, failures, lists: server.lists }).toEqual({
      pauses: [],
      failures: [],
      lists: 2,
    });
  });

  it("resumes without a pause after the server closes a watch that had only bookmarks", async () => {
    await follow(30_000);
    await watching();
    server.broadcast("BOOKMARK", { metadata: { resourceVersion: "1000" } });
    server.closeWatches();
    server.put(POD);
    await expect.poll(() => changes, DEADLINE).toBe(1);
    expect({ pauses, failures }).toEqual({ pauses: [], failures: [] });
  });

  it("backs off while the server closes watches immediately", async () => {
    await follow(0);
    for (let round = 0; round < 3; round += 1) {
      await watching();
      server.closeWatches();
    }
    await watching();
    expect(Math.max(...pauses)).toBeGreaterThanOrEqual(2_000);
  });

  it("reports an error event as a failure", async () => {
    await follow(30_000);
    await watching();
    server.broadcast("ERROR", { kind: "Status", code: 500, message: "etcd has no leader" });
    server.closeWatches();
    await expect.poll(() => failures, DEADLINE).toContain("etcd has no leader");
  });

  it("reports a server that stops answering, and catches up when it is back", async () => {
    client.idleMs = 200;
    await follow(30_000, 1_000);
    await expect.poll(() => watched.has("Pod"), DEADLINE).toBe(true);
    failures = [];
    server.isUnresponsive = true;
    await expect.poll(() => failures.join(), DEADLINE).toContain("did not answer");
    server.put(POD);
    server.isUnresponsive = false;
    await expect.poll(() => changes, DEADLINE).toBe(1);
  });
});
