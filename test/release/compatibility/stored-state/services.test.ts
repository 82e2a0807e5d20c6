import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FileStore, readDrainState } from "@ringwall/agent";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { SERVICES_FIXTURE, SERVICES_HOST, type StateReport, unpackFixture } from "./fixture.ts";
import { openFixture } from "./open-fixture.ts";

let stateDir: string;
let report: StateReport;

beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
  report = await unpackFixture(SERVICES_FIXTURE, stateDir);
});

afterEach(() => rm(stateDir, { recursive: true, force: true }));

describe("the state of a host with several services", { timeout: 600_000 }, () => {
  it("keeps its agent's drain of one service, and its route with resets", async () => {
    const directory = join(stateDir, SERVICES_HOST);
    expect(await readDrainState(directory)).toEqual({
      isDraining: false,
      services: ["shop/reports"],
    });
    const { record } = await new FileStore(SERVICES_HOST, directory).load();
    expect(record?.policy.outboundRoutes).toMatchObject([
      {
        resetConnections: true,
        splits: [{ endpoints: ["tcp/192.0.2.21:5432@5432"] }, { endpoints: [] }],
      },
    ]);
  });

  it("opens with each service's health, and withholds the one that is not listed", async () => {
    await using release = await openFixture(stateDir, report);
    const { endpoints } = await release.read("get", "endpoints");
    expect(endpoints.filter(({ workload }) => workload === SERVICES_HOST)).toMatchObject([
      { service: "shop/ledger", health: "failing" },
      { service: "shop/reports", health: "draining" },
    ]);
    const { workloads } = await release.read("get", "workloads");
    expect(workloads.find(({ id }) => id === SERVICES_HOST)).toMatchObject({
      allowedServices: ["shop/ledger", "shop/reports"],
      withheldServices: ["shop/vault"],
    });
  });
});
