import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ContainerHost } from "../../../support/kernel/container-host.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";
import { Probes } from "./probes.ts";

const DOCUMENTS = `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: enforced
---
kind: Ruleset
name: db
scope: compose/service=db
rules: [{ peers: [{ workloads: compose/service=web }], entries: [udp/7000] }]
`;

kernelSuite("a Docker host", () => {
  it("a new container of an enforced project is closed until its rules are loaded", {
    tags: "core",
    timeout: 300_000,
  }, async () => {
    await using fleet = await RouteFleet.start();
    await using host = await ContainerHost.start(fleet, 1, DockerEngine);
    const [probes] = await Promise.all([Probes.install(host), host.startFollower()]);
    await fleet.shows("get workloads hv-1", /PENDING/);
    await fleet.ringwall("apply -f - --wait=90", DOCUMENTS);

    const label = "--label com.docker.compose";
    const run = (service: string) =>
      probes.run(service, `--network shop ${label}.project=shop ${label}.service=${service}`);
    const calls = async () => {
      const arrivals = await probes.arrivals();
      return [...new Set(arrivals.map(({ from, to }) => `${from.id} > ${to.id}`))].sort();
    };
    const untilCalls = (wanted: string[]) =>
      eventually(
        `${wanted}`,
        calls,
        (found) => wanted.every((each) => found.includes(each)),
        DEADLINE_MS,
      );

    let [web, db, replica] = ["", "", ""];
    await host.follower?.whileFrozen(async () => {
      await host.engine.sh("docker network create shop");
      [web, db] = await Promise.all([run("web"), run("db")]);
      await probes.awaitRounds();
      expect(await calls(), "on a new network").toEqual([]);
    });
    await untilCalls([`${web} > ${db}`]);

    await host.follower?.whileFrozen(async () => {
      replica = await run("db");
      await probes.awaitRounds();
      expect(await calls(), "on a known network").toEqual([`${web} > ${db}`]);
    });
    const allowed = [`${web} > ${db}`, `${web} > ${replica}`].sort();
    await untilCalls(allowed);
    await probes.awaitRounds();
    expect(await calls()).toEqual(allowed);
  });
});
