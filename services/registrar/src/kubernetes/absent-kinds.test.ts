import { KubeConfig } from "@kubernetes/client-node";
import { ClusterServer } from "@ringwall/testkit";
import { expect, it, onTestFinished, vi } from "vitest";
import { createClusterClient } from "./cluster.ts";
import { PolicyFeed } from "./policy-feed.ts";

vi.mock("./pause.ts", async () => {
  const { setTimeout } = await import("node:timers/promises");
  return { pause: () => setTimeout(1) };
});

const DEADLINE = { timeout: 60_000 };

it("reports no change while the optional kinds stay absent, and notices when they appear", async () => {
  const server = new ClusterServer();
  server.forbidden.clear();
  const config = new KubeConfig();
  config.loadFromString(JSON.stringify(await server.start()));
  const cluster = await createClusterClient(config);
  const lists = vi.spyOn(cluster, "list");
  const discoveries = vi.spyOn(cluster, "servedVersions");
  const changed = vi.fn();
  const feed = new PolicyFeed(() => undefined);
  const stop = new AbortController();
  const running = feed.run(cluster, changed, stop.signal);
  onTestFinished(async () => {
    stop.abort();
    await running;
    await server.stop();
  });
  await expect.poll(() => feed.state.kind, DEADLINE).toBe("current");

  vi.clearAllMocks();
  await expect.poll(() => discoveries.mock.calls.length, DEADLINE).toBeGreaterThan(9);
  expect([lists.mock.calls.length, changed.mock.calls.length]).toEqual([0, 0]);

  discoveries.mockResolvedValue(["v9"]);
  await expect.poll(() => feed.state.kind, DEADLINE).toBe("unsupported");
});
