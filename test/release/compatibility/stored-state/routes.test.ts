import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FileStore, GuestFileStore } from "@ringwall/agent";
import type { WorkloadPolicy } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { awaitJobVersions, FORGOTTEN_JOB, jobPods } from "./deleted-pods.ts";
import { ROUTES_FIXTURE, reportRoutes, type StateReport, unpackFixture } from "./fixture.ts";
import { readHostPolicies } from "./host-policies.ts";
import { openFixture } from "./open-fixture.ts";

/** The implicit route, which has no name. */
const DATABASE = [{ route: "", weight: 100, endpoints: ["tcp/192.0.2.21:5432@5432"] }];

let stateDir: string;
let report: StateReport;

beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
  report = await unpackFixture(ROUTES_FIXTURE, stateDir);
});

afterEach(() => rm(stateDir, { recursive: true, force: true }));

function splitsOf(policy: WorkloadPolicy | undefined) {
  return policy?.outboundRoutes.flatMap(({ route, splits }) =>
    splits.map(({ weight, endpoints }) => ({ route, weight, endpoints })),
  );
}

describe("the state of 0.6.2", { timeout: 600_000 }, () => {
  it("has the routes of a host, a VM and a pod in its agents' files", {
    tags: "core",
  }, async () => {
    const host = await new FileStore("api-1", join(stateDir, "agents", "api-1")).load();
    expect(splitsOf(host.record?.policy)).toMatchObject(DATABASE);
    const { saved } = await new GuestFileStore("node-1", join(stateDir, "agents", "node-1")).load();
    expect(splitsOf(saved.guests.get("vm-1")?.body.policy)).toMatchObject(DATABASE);
    const pod = saved.guests.get("shop_queue")?.body.policy;
    expect(pod?.outboundRoutes).toMatchObject([{ clusterService: { addresses: ["10.96.0.7"] } }]);
    expect(splitsOf(pod)).toEqual([
      {
        route: "shop/search",
        weight: 90,
        endpoints: ["tcp/10.4.0.11:8080@80", "tcp/10.4.0.11:8080@8080"],
      },
      {
        route: "shop/search",
        weight: 10,
        endpoints: ["tcp/10.4.0.12:8080@80", "tcp/10.4.0.12:8080@8080"],
      },
    ]);
  });

  it("opens with its routes, health and version floors, and changes no host's policy", async () => {
    const { endpoints, callers, forgotten = {} } = report;
    const policies = readHostPolicies(stateDir);
    await using release = await openFixture(stateDir, report);
    const read = () => reportRoutes(release);
    await expect.poll(read, { timeout: 120_000 }).toMatchObject({ endpoints, callers });
    expect(endpoints).toContainEqual(
      expect.objectContaining({
        workload: "replica-1",
        failure: expect.stringContaining("an annotation is invalid"),
      }),
    );

    // Without a tombstone, only the floor can keep these pods from starting at version 1.
    for (const id of Object.keys(forgotten)) {
      await expect(release.read("history", id), id).rejects.toMatchObject({ code: 6 });
    }
    expect(readHostPolicies(stateDir)).toEqual(policies);
    const pods = jobPods(3, FORGOTTEN_JOB);
    for (const pod of pods) release.cluster?.put(pod);
    const versions = await awaitJobVersions(release, pods.length, FORGOTTEN_JOB);
    for (const [id, version] of Object.entries(versions))
      expect(version, id).toBeGreaterThan(forgotten[id] ?? Number.NaN);
  });
});
