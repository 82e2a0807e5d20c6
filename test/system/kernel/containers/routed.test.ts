import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ContainerHost } from "../../../support/kernel/container-host.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

const COMPOSE = `services:
  web: { image: busybox, command: httpd -f, stop_signal: SIGKILL }
  db: { image: busybox, command: httpd -f, stop_signal: SIGKILL }
`;
const DOCUMENTS = `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: enforced
---
kind: Ruleset
name: db
scope: compose/service=db
rules: [{ peers: [{ workloads: compose/service=web }], entries: [tcp/80] }]
`;
const UNPROTECTED = {
  "default-network-opts": {
    bridge: { "com.docker.network.bridge.gateway_mode_ipv4": "nat-unprotected" },
  },
};

const poolOf = (number: number) => `10.${87 + number}.0.0/16`;

/** Sets a host up as docs/setup/containers.md says for this machine's version of Docker. */
async function startHost(fleet: RouteFleet, number: number): Promise<ContainerHost> {
  const pool = poolOf(number);
  const isNew = Number(/\d+/.exec(await runTool("dockerd", ["--version"]))) >= 28;
  const settings = {
    "default-address-pools": [{ base: pool, size: 24 }],
    ...(isNew && UNPROTECTED),
  };
  const type = { start: (machine) => DockerEngine.start(machine, [], settings) };
  const host = await ContainerHost.start(fleet, number, type, ["--routed", pool]);
  if (!isNew) await host.sh(`iptables -I DOCKER-USER ! -s ${pool} -d ${pool} -j ACCEPT`);
  await host.sh(`ip route add ${poolOf(3 - number)} via 10.1.0.${13 - number}`);
  await mkdir(join(host.directory, "shop"));
  await writeFile(join(host.directory, "shop/compose.yaml"), COMPOSE);
  return host;
}

kernelSuite("containers in routed pools", () => {
  it("are told apart by another host, as explain says, also after `down` and `up`", async () => {
    await using fleet = await RouteFleet.start();
    await using one = await startHost(fleet, 1);
    await using two = await startHost(fleet, 2);
    const compose = (host: ContainerHost, script: string) =>
      host.engine.sh(`cd ${host.directory}/shop; ${script}`);
    for (const host of [one, two]) await host.startFollower();
    await fleet.shows("get workloads", /(PENDING.*){2}/s);
    await fleet.ringwall("apply -f - --wait=90", DOCUMENTS);

    for (const script of ["docker compose up -d", "docker compose down; docker compose up -d"]) {
      await Promise.all([one, two].map((host) => compose(host, script)));
      const format = "{{.NetworkSettings.Networks.shop_default.IPAddress}}";
      const address = await compose(
        two,
        `docker inspect -f '${format}' $(docker compose ps -q db)`,
      );
      const wget = `busybox timeout 2 busybox wget -qO- http://${address.trim()} || echo nothing`;
      const callFrom = (service: string) =>
        compose(one, `docker compose exec -T ${service} ${wget}`);
      const fromWeb = () => callFrom("web");
      await eventually("web reaches db", fromWeb, (page) => page === "served\n", DEADLINE_MS);
      expect([await callFrom("db"), await one.sh(wget)]).toEqual(["nothing\n", "nothing\n"]);
      await fleet.shows("get workloads", /6 workloads, 6 synced/);
    }
    await fleet.shows("explain shop_web_hv-1 shop_db_hv-2 80/tcp", /^ALLOWED/);
    await fleet.shows("explain shop_db_hv-1 shop_db_hv-2 80/tcp", /^DENIED/);
  }, 900_000);
});
