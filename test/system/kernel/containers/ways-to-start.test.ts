/** An admitted container has its rules however it starts. */

import { mkdir, writeFile } from "node:fs/promises";
import { inNetns, type LabHost, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ContainerHost } from "../../../support/kernel/container-host.ts";
import { NEWEST_DOCKER } from "../../../support/kernel/docker-engine.ts";
import { NEWEST_PODMAN } from "../../../support/kernel/podman-engine.ts";
import { awaitRecording } from "../../../support/kernel/recorded-flows.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { kernelSuite } from "../kernel-suite.ts";

const [DB, HOST, HOST6] = ["10.77.0.100", "10.1.0.11", "[fd00:1::11]"];
const SERVER = "image: busybox, command: [httpd, -f], restart: always";
const COMPOSE = `services:
  db: { ${SERVER}, networks: { net: { ipv4_address: ${DB} } } }
  web: { ${SERVER}, networks: [net], ports: ["8080:80", "${HOST}:8081:80"] }
  vpn: { ${SERVER}, networks: [net] }
  torrent: { image: busybox, command: [busybox, sleep, "9999"], network_mode: "service:vpn", depends_on: [vpn] }
networks:
  net: { external: true }
`;
const containers = (mode: string) =>
  `kind: Containers\nname: shop\nproject: shop\nhosts: role=docker\nmode: ${mode}\n`;
const RULES = `kind: Ruleset
name: db
scope: compose/service=db
rules: [{ peers: [{ workloads: "compose/service=api|backup|vpn" }], entries: [tcp/80] }]
---
kind: Ruleset
name: public
scope: compose/service=web|vpn|backup
rules: [{ peers: [{ cidr: 0.0.0.0/0 }, { cidr: "::/0" }], entries: [tcp/80] }]
`;
const labels = (service: string, project = "shop") =>
  `--label com.docker.compose.project=${project} --label com.docker.compose.service=${service}`;
const fetch = (address: string, waitS = 30) =>
  `busybox timeout ${waitS} wget -qO- http://${address}/index.html`;

kernelSuite("the ways in which a container starts", () => {
  describe.each([
    ["Docker", NEWEST_DOCKER],
    ["Podman", NEWEST_PODMAN],
  ] as const)("%s", (kind, type) => {
    chained();

    let fleet: RouteFleet;
    let host: ContainerHost;
    let client: LabHost;

    const sh = (script: string) => host.engine.sh(script);
    /** True if the container gets an answer from db. */
    const reaches = (container: string, waitS = 30) =>
      sh(`docker exec ${container} ${fetch(DB, waitS)}`).then(Boolean, () => false);
    const answers = (address: string, waitS = 30) => {
      const [binary = "ip", ...rest] = inNetns(client.netns, [
        "busybox",
        ...`timeout ${waitS} busybox wget -Y off -qO- http://${address}/index.html`.split(" "),
      ]);
      return runTool(binary, rest).then(Boolean, () => false);
    };
    const serve = (name: string, flags: string, image: string) =>
      sh(`docker run -d --name ${name} --restart always ${flags} ${image} httpd -f`);
    /** Makes an image with these labels, as a build does. */
    const build = (image: string, ...pairs: string[]) =>
      sh(`docker create --name base busybox httpd
        docker commit ${pairs.map((pair) => `--change 'LABEL ${pair}'`).join(" ")} base ${image}
        docker rm base`);

    beforeAll(async () => {
      fleet = await RouteFleet.start();
      host = await ContainerHost.start(fleet, 1, type);
      client = await fleet.net.addHost("client", ["10.1.0.99/16", "fd00:1::99/64"]);
      await host.startFollower();
      await mkdir(`${host.directory}/shop`);
      await writeFile(`${host.directory}/shop/compose.yaml`, COMPOSE);
      await sh(`docker network create --ipv6 --subnet 10.77.0.0/24 --subnet fd00:77::/64 net
        cd ${host.directory}/shop; docker compose up -d`);
      await fleet.shows("get workloads hv-1", /PENDING/);
    });

    afterAll(async () => {
      for (const part of [host, fleet]) await part?.[Symbol.asyncDispose]();
    });

    it("admits a service in another's network as a part of that one", async () => {
      await fleet.ringwall("apply -f - --wait=90", containers("visibility"));
      const workloads = await fleet.shows("get workloads compose/project=shop", /3 synced/);
      expect(workloads).not.toContain("torrent");
    });

    it("gives its service the flows of a job that the agent never saw running", async () => {
      await awaitRecording(host);
      host.agent.signal("SIGSTOP");
      try {
        const job = `busybox sh -c '${fetch(DB)}; busybox sleep 1'`;
        await sh(`docker run --rm --network net ${labels("backup")} busybox ${job}`);
      } finally {
        host.agent.signal("SIGCONT");
      }
      await fleet.shows("flows compose/service=db", /shop_backup_hv-1 +shop_db_hv-1 +80\/tcp/);
      await fleet.shows("suggest compose/service=db", /compose\/service=backup/);
      await fleet.shows("get workloads compose/project=shop", /4 workloads/);
    });

    it("enforces the sharing service by the rules of the other", async () => {
      await fleet.ringwall("apply -f - --wait=90", `${RULES}---\n${containers("enforced")}`);
      const named = async (part: string) => (await sh(`docker ps -q --filter name=${part}`)).trim();
      const torrent = await named("torrent");
      expect([await reaches(torrent), await reaches(await named("web"), 2)]).toEqual([true, false]);
      await expect(fleet.ringwall("quarantine shop_torrent_hv-1 --wait=90")).rejects.toThrow(
        "shop_torrent_hv-1",
      );
      await fleet.ringwall("quarantine shop_vpn_hv-1 --wait=90");
      expect(await reaches(torrent, 2)).toBe(false);
      await fleet.ringwall("quarantine shop_vpn_hv-1 --release --wait=90");
    });

    it("leaves a published port to the container's rules in each family that it has", async () => {
      const hosts = "kind: Inventory\nname: hosts\nselector: role=docker\nmode: enforced\n";
      await fleet.ringwall("apply -f - --wait=90 --expect-closed 1", hosts);
      const open = [`${HOST}:8080`, `${HOST6}:8080`, `${HOST}:8081`];
      expect(await Promise.all(open.map((each) => answers(each)))).toEqual([true, true, true]);
      expect(await answers(`${HOST6}:8081`, 2)).toBe(false);
      const ports = (await host.follower?.read())?.containers.flatMap(
        (each) => each.publishedPorts,
      );
      expect(ports?.filter(({ hostAddress }) => hostAddress === "::")).toMatchObject([
        { hostPort: 8080 },
      ]);
    });

    it("gives a hook its service's rules, and closes a container that only its image names", async () => {
      await build("built", "com.docker.compose.project=shop", "com.docker.compose.service=api");
      const composed = "--label com.docker.compose.config-hash=1";
      const api = await sh(`docker create --name api --network net ${composed} built httpd -f`);
      await serve("hook", "--network net --label com.docker.compose.hook=pre_start", "built");
      expect(await reaches("hook")).toBe(true);
      // Only Docker runs the hooks of Compose 5.3, which have no label of their own.
      if (kind === "Docker") {
        await serve("early-hook", `--network net --volumes-from ${api.trim()}`, "built");
        expect(await reaches("early-hook")).toBe(true);
      }
      await serve("heir", "--network net", "built");
      const status = async () => JSON.stringify(await host.agent.status());
      await eventually(
        "a note",
        status,
        (text) => /"closed".{0,20}heir \(named only/.test(text),
        DEADLINE_MS,
      );
      const web = (await sh("docker ps -q --filter name=web")).trim();
      const address = await sh(
        `docker inspect -f '{{.NetworkSettings.Networks.net.IPAddress}}' ${web}`,
      );
      const callsWeb = (from: string, waitS: number) =>
        sh(`docker exec ${from} ${fetch(address.trim(), waitS)}`).then(Boolean, () => false);
      expect([await callsWeb("hook", 30), await callsWeb("heir", 2)]).toEqual([true, false]);
      await sh("docker kill heir hook; docker rm -f heir hook");
    });

    it("answers each of a stream of jobs", async () => {
      const job = `docker run --rm --network net ${labels("backup")} busybox busybox sh -c '${fetch(DB)} 2>&1; :'`;
      const stream = () => sh(`for round in 1 2 3 4; do ${job}; done`);
      const outputs = await Promise.all([stream(), stream(), stream(), stream()]);
      expect(outputs).toEqual(Array(4).fill("served\n".repeat(4)));
      expect(host.follower?.log).not.toContain("the engine answered");
    });

    it("gives no job the access of the one that had its address before", async () => {
      const job = (service: string, waitS: number) =>
        `echo ${service} $(docker run --rm --network net ${labels(service)} busybox busybox sh -c '${fetch(DB, waitS)}; :')`;
      const stream = () =>
        sh(`for round in 1 2 3 4; do ${job("backup", 30)}; ${job("web", 2)}; done`);
      const outputs = await Promise.all([stream(), stream(), stream()]);
      expect(outputs).toEqual(Array(3).fill("backup served\nweb\n".repeat(4)));
    });

    // Podman removes no image that a container uses, and shares no network across pods.
    if (kind !== "Docker") return;

    it("fails the quarantine of a guest whose service has moved into another's network", async () => {
      await serve("moved", `--network net ${labels("moved")}`, "busybox");
      await fleet.shows("get workloads shop_moved_hv-1", /SYNCED/);
      await sh(`docker rm -f moved
        docker run -d --name moved --network container:shop-vpn-1 ${labels("moved")} busybox busybox sleep 999`);
      await fleet.shows("get workloads shop_moved_hv-1", /DEGRADED.*workload deregister/);
      await expect(fleet.ringwall("quarantine shop_moved_hv-1 --wait=5")).rejects.toThrow(
        "ended with 7",
      );
      await fleet.ringwall("quarantine shop_moved_hv-1 --release");
      await fleet.ringwall("workload deregister shop_moved_hv-1");
      await fleet.ringwall("quarantine shop_web_hv-1 --wait=90");
      expect(await fleet.ringwall("get workloads")).not.toContain("moved");
    });

    it("keeps the rules and the network of containers whose image is gone", async () => {
      const rebuild = (version: number) =>
        sh(`printf 'FROM busybox\\nLABEL version=${version}\\n' | docker build -t rebuilt -`);
      await rebuild(1);
      await sh("docker network create blog");
      await serve("kept", `--network net ${labels("api")}`, "rebuilt");
      await serve("blog", `--network blog ${labels("web", "blog")}`, "rebuilt");
      expect(await reaches("kept")).toBe(true);
      const id = (await sh("docker image inspect -f '{{.Id}}' rebuilt")).trim();
      await host.stopFollower();
      await rebuild(2);
      await expect(sh(`docker image inspect ${id}`)).rejects.toThrow();
      const restarts = [
        () => host.startFollower(),
        () => sh("docker restart -t 0 kept blog"),
        async () => {
          await host.reboot();
          host.startAgent();
          await host.startFollower();
        },
      ];
      for (const restart of restarts) {
        await restart();
        await eventually("kept calls db", () => reaches("kept", 5), Boolean, DEADLINE_MS);
        await fleet.shows("get workloads shop_api_hv-1", /SYNCED/);
        await eventually(
          "blog calls out",
          () => sh(`docker exec blog busybox ping -c1 -W2 10.1.0.99`).then(Boolean, () => false),
          Boolean,
          DEADLINE_MS,
        );
      }
    });
  });
});
