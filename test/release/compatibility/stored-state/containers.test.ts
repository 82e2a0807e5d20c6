import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GuestFileStore } from "@ringwall/agent";
import { EnforcementMode } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ContainerMemoryFile } from "../../../../packages/host/agent/src/containers/container-memory.ts";
import { CONTAINER_HOST, CONTAINERS_FIXTURE, type StateReport, unpackFixture } from "./fixture.ts";
import { openFixture } from "./open-fixture.ts";

const [DB, WEB] = [`blog_db_${CONTAINER_HOST}`, `blog_web_${CONTAINER_HOST}`];

let stateDir: string;
let report: StateReport;

beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
  report = await unpackFixture(CONTAINERS_FIXTURE, stateDir);
});

afterEach(() => rm(stateDir, { recursive: true, force: true }));

describe("the state of a Compose project", { timeout: 600_000 }, () => {
  it("keeps its agent closing the project's network, and knowing its guests", async () => {
    const directory = join(stateDir, CONTAINER_HOST);
    const memory = await new ContainerMemoryFile(directory).load();
    expect(memory?.projects.get("blog")).toMatchObject({ isEnforced: true });
    expect(memory?.list.networks).toMatchObject([{ subnets: ["172.18.0.0/16"] }]);
    expect(memory?.known.get(WEB)).toMatchObject({ registered: ["172.18.0.3"] });
    const { saved } = await new GuestFileStore(CONTAINER_HOST, directory).load();
    expect(saved.guests.get(DB)?.body.policy).toMatchObject({
      mode: EnforcementMode.ENFORCED,
      inboundRules: [{ peerCidrs: ["172.18.0.3/32"], ports: [{ start: 5432 }] }],
    });
  });

  it("opens with its document, local addresses and published ports", async () => {
    await using release = await openFixture(stateDir, report);
    const explain = (...args) =>
      release.read("explain", ...args).catch(({ stdout }) => JSON.parse(stdout));
    expect(await explain(WEB, DB, "5432/tcp")).toMatchObject({ allowed: true });
    expect(await explain("web-1", CONTAINER_HOST, "8080/tcp")).toMatchObject({
      allowed: false,
      reason: expect.stringContaining(WEB),
    });
  });
});
