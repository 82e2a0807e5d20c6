import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GuestFileStore } from "@ringwall/agent";
import { schemaLevelOf } from "@ringwall/rendered";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import {
  FOLLOWED_FIXTURE,
  readFollowedRoutes,
  reportRoutes,
  type StateReport,
  unpackFixture,
} from "./fixture.ts";
import { openFixture } from "./open-fixture.ts";

let stateDir: string;
let report: StateReport;

beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
  report = await unpackFixture(FOLLOWED_FIXTURE, stateDir);
});

afterEach(() => rm(stateDir, { recursive: true, force: true }));

describe("the state of a followed TCPRoute", { timeout: 600_000 }, () => {
  it("keeps a pod's shares, with a slice's address and a refused one, in its agent's files", async () => {
    const { saved } = await new GuestFileStore("node-1", join(stateDir, "agents", "node-1")).load();
    const policy = saved.guests.get("shop_queue")?.body.policy;
    expect(schemaLevelOf(policy)).toBe(6);
    const route = policy?.outboundRoutes.find(({ outbound }) => outbound === "shop/archive");
    expect(route?.clusterService?.addresses).toEqual(["10.96.0.8"]);
    expect(route?.splits.toSorted((a, b) => b.weight - a.weight)).toMatchObject([
      { port: "tcp/80", weight: 90, endpoints: ["tcp/198.51.100.7:9200@80"] },
      { port: "tcp/80", weight: 9, endpoints: ["tcp/10.4.0.11:8080@80", "tcp/10.4.0.12:8080@80"] },
      { port: "tcp/80", weight: 1, endpoints: [] },
    ]);
  });

  it("opens with its routes, its slice and the same policies", async () => {
    const { endpoints, callers, followedRoutes } = report;
    await using release = await openFixture(stateDir, report);
    const read = () => reportRoutes(release);
    // The pod gets one version when its route moves to the node's policy.
    const pod = callers?.shop_queue as { version: string };
    const moved = { ...pod, version: `${Number(pod.version) + 1}` };
    await expect
      .poll(read, { timeout: 120_000 })
      .toMatchObject({ endpoints, callers: { ...callers, shop_queue: moved } });
    expect(endpoints).toContainEqual(expect.objectContaining({ addresses: ["198.51.100.7"] }));
    expect(followedRoutes).toHaveLength(1);
    expect(await readFollowedRoutes(release)).toMatchObject(followedRoutes ?? []);
  });
});
