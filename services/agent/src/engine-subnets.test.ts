import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HostLinks } from "@ringwall/host-network";
import { readContainerSubnets, withContainerSubnets } from "@ringwall/wire";
import { afterEach, beforeEach, expect, it } from "vitest";
import { EngineSubnets } from "./engine-subnets.ts";

const DAY_MS = 86_400_000;
const NONE = { local: [], routed: [] };

let stateDir: string;
let nowMs: number;

beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), "ringwall-subnets-"));
  nowMs = 100 * DAY_MS;
});

afterEach(() => rm(stateDir, { recursive: true }));

const network = (bridge: string, subnet: string, localSubnets = [subnet]) => ({
  bridge,
  subnets: [subnet],
  localSubnets,
});

/** Starts an agent, makes one report and stops it. */
async function report(
  listed: ReturnType<typeof network>[],
  links: Partial<HostLinks> = {},
  routedPool: string[] = [],
) {
  const subnets = await EngineSubnets.load({
    stateDir,
    routedPool,
    readLinks: () => ({
      interfaces: new Map(),
      outerAddresses: [],
      isShared: () => false,
      ...links,
    }),
    nowMs: () => nowMs,
    log: () => {},
  });
  const found = subnets.update(listed);
  await subnets.stop();
  return found;
}

it("stores nothing on a host without an engine", async () => {
  const interfaces = new Map([["virbr0", ["192.168.122.1/24"]]]);
  expect(await report([], { interfaces })).toEqual(NONE);
  expect(await readdir(stateDir)).toEqual([]);
});

it("knows an engine's bridge by its name, and from the list which subnets are routed", async () => {
  const interfaces = new Map([
    ["docker0", ["172.17.0.1/16", "fe80::1/64"]],
    ["br-0123456789ab", ["10.88.1.1/24"]],
  ]);
  const listed = [network("br-0123456789ab", "10.88.1.0/24", [])];
  expect(await report(listed, { interfaces }, ["10.89.0.0/16"])).toEqual({
    local: ["172.17.0.0/16"],
    routed: ["10.89.0.0/16", "10.88.1.0/24"],
  });
});

it.each([{ isShared: () => true }, { outerAddresses: ["192.168.1.10"] }])(
  "forgets a subnet once it turns out to be the LAN's: %o",
  async (links) => {
    const lan = [network("lan0", "192.168.1.0/24")];
    expect((await report(lan)).local).toEqual(["192.168.1.0/24"]);
    expect(await report(lan, links)).toEqual(NONE);
    expect(await report([])).toEqual(NONE);
  },
);

it("reports a removed subnet until its flows have expired", async () => {
  await report([network("br0", "172.20.0.0/16")]);
  nowMs += 30 * DAY_MS;
  await report([]);
  nowMs += 14 * DAY_MS;
  expect((await report([])).local).toEqual(["172.20.0.0/16"]);
  nowMs += 2 * DAY_MS;
  expect(await report([])).toEqual(NONE);
});

it("keeps the existing subnets in a report that has no room for all removed ones", async () => {
  await report(Array.from({ length: 300 }, (_, at) => network("br0", `fd00:${at + 1}::/64`)));
  const found = await report([network("br0", "fd99::/64")]);
  const attributes = withContainerSubnets({}, found);
  expect(readContainerSubnets(attributes).local).toContain("fd99::/64");
  expect(attributes.container_subnets?.length).toBeLessThanOrEqual(1024);
});

it("skips the damaged lines of its file", async () => {
  const lines = ["10.0.0.0/99 local Infinity", "x local 1", "172.20.0.0/16 local Infinity"];
  await writeFile(join(stateDir, "container-subnets"), lines.join("\n"));
  expect((await report([], { outerAddresses: ["10.1.0.1"] })).local).toEqual(["172.20.0.0/16"]);
});
