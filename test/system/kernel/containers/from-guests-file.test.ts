import { type ChildProcess, spawn } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ContainerHost } from "../../../support/kernel/container-host.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { kernelSuite } from "../kernel-suite.ts";

const DB = "10.77.1.200";
const ruleset = (name: string, scope: string) => `kind: Ruleset
name: ${name}
scope: ${scope}
rules: [{ peers: [0.0.0.0/0], ports: [7000/udp] }]
`;
const PROJECT = `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: enforced
`;

// The upgrade guide's steps, while a neighbour and another machine keep trying a denied port.
kernelSuite("a container that moves from the guests file to a Containers document", () => {
  chained();
  let fleet: RouteFleet;
  let host: ContainerHost;
  const children: ChildProcess[] = [];
  const log = () => join(host.directory, "arrivals");
  const arrivals = async () => (await readFile(log(), "utf8")).split("\n").slice(0, -1);

  function datagrams(netns: string, ...args: string[]): void {
    const script = join(import.meta.dirname, "datagrams.pl");
    children.push(
      spawn("nsenter", [`--net=${netns}`, "perl", script, ...args], { detached: true }),
    );
  }

  async function expectOnlyAllowed(): Promise<void> {
    const start = (await arrivals()).length;
    const wanted = ["7000 neighbour", "7000 outside"];
    const hasBoth = (lines: string[]) => wanted.every((line) => lines.includes(line, start));
    const lines = await eventually("both callers arrive", arrivals, hasBoth, DEADLINE_MS);
    expect([...new Set(lines)].sort()).toEqual(wanted);
  }

  beforeAll(async () => {
    fleet = await RouteFleet.start();
    await writeFile(fleet.file("guests.yaml"), `db: ${DB}`);
    host = await ContainerHost.start(fleet, 1, DockerEngine, [
      "--guests",
      fleet.file("guests.yaml"),
    ]);
    const outside = await fleet.addHost("outside", { addresses: ["10.1.0.99/16"] });
    const labels = "-l com.docker.compose.project=shop -l com.docker.compose.service=db";
    await host.engine.sh(`docker network create shop --subnet 10.77.1.0/24
      docker run -d --name db --network shop --ip ${DB} -p 7000-7001:7000-7001/udp ${labels} busybox httpd -f
      docker run -d --name other --network shop busybox httpd -f`);
    await fleet.admit("db", "role=db", "hv-1");
    await fleet.apply(ruleset("listed", "role=db"));
    await fleet.shows("get workloads db", /SYNCED/);
    await fleet.ringwall("mode db enforced --no-wait");
    await fleet.shows("get workloads db", /DEGRADED.*Containers document/s);
    await writeFile(log(), "");
    datagrams(await host.engine.networkNamespace("db"), "listen", log());
    datagrams(await host.engine.networkNamespace("other"), "repeat", DB, "neighbour");
    datagrams(`/run/netns/${outside.host.netns}`, "repeat", host.address(), "outside");
  });

  afterAll(async () => {
    for (const { pid } of children) if (pid !== undefined) process.kill(-pid);
    await host?.[Symbol.asyncDispose]();
    await fleet?.[Symbol.asyncDispose]();
  });

  it("keeps its rules in the file", expectOnlyAllowed);

  it("keeps them once its project is admitted", async () => {
    await host.startFollower();
    const admitted = ruleset("admitted", "compose/project=shop compose/service=db");
    await fleet.ringwall("apply -f - --no-wait", `${admitted}---\n${PROJECT}`);
    await fleet.shows("get workloads", /shop_db_hv-1 .*enforced/);
    await expectOnlyAllowed();
  });

  it("has its service's rules once it has left the file", async () => {
    await writeFile(fleet.file("guests.yaml"), "{}");
    await fleet.shows("get workloads shop_db_hv-1", new RegExp(`^(?=.*SYNCED).*${DB}`, "s"));
    await expectOnlyAllowed();
    await fleet.ringwall("workload deregister db");
    await fleet.synced(["hv-1", "shop_db_hv-1"]);
    await expectOnlyAllowed();
  });
});
