import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { type Container, type ContainerList, Protocol } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { ContainerEngine } from "../../../support/kernel/container-engine.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { FollowerProcess } from "../../../support/kernel/follower-process.ts";
import { Machine } from "../../../support/kernel/machine.ts";
import { PodmanEngine } from "../../../support/kernel/podman-engine.ts";
import { program } from "../../../support/programs.ts";
import { kernelSuite } from "../kernel-suite.ts";

const DEADLINE_MS = 60_000;
const COMPOSE = `services:
  web:
    image: built
    command: [httpd, -f]
    ports: ["8080:80"]
    labels: { ringwall.io/services: shop/web, endpoint.aether.io/port: "80" }
`;
/** The labels that Compose puts on an image that it builds, and one that any image can have. */
const INHERITED = [
  "com.docker.compose.project=shop",
  "com.docker.compose.service=web",
  "ringwall.io/guest=db",
];

kernelSuite("what the follower lists", () => {
  describe.each([
    ["Docker", DockerEngine],
    ["Podman", PodmanEngine],
  ] as const)("%s", (kind, Engine) => {
    let lab: Netlab;
    let machine: Machine;
    let engine: ContainerEngine;
    let follower: FollowerProcess;

    async function until(what: string, holds: (list: ContainerList) => boolean) {
      const read = () => follower.read();
      return eventually(what, read, (list) => list !== undefined && holds(list), DEADLINE_MS);
    }

    async function listed(title: RegExp, holds = (_: Container) => true) {
      const find = (list?: ContainerList) =>
        list?.containers.find((each) => title.test(each.title) && holds(each));
      return find(await until(`${title} is listed`, (list) => list.problem === "" && !!find(list)));
    }

    const run = (name: string, flags = "", image = "busybox") =>
      engine.sh(`docker run -d --name ${name} ${flags} ${image} /bin/busybox sleep 999`);

    beforeAll(async () => {
      lab = await Netlab.open("cf");
      machine = await Machine.add(lab, "hv-1", { addresses: ["10.20.8.11/24"] });
      engine = await Engine.start(machine);
      const command = [program("ringwall"), "agent", "containers"];
      follower = new FollowerProcess(
        [engine.socket],
        join(machine.directory, "run/list.json"),
        command,
      );
      await mkdir(join(machine.directory, "shop"));
      await writeFile(join(machine.directory, "shop/compose.yaml"), COMPOSE);
      await engine.sh(`docker create --name base busybox httpd
        docker commit ${INHERITED.map((label) => `--change 'LABEL ${label}'`).join(" ")} base built`);
    });

    afterAll(async () => {
      for (const part of [follower, engine, machine, lab]) await part?.[Symbol.asyncDispose]();
    });

    it("names a Compose service, with its port, its labels and its network", async () => {
      await engine.sh(`cd ${machine.directory}/shop; docker compose up -d`);
      const web = await listed(/^shop.web.1$/);
      expect(web).toMatchObject({
        name: { project: "shop", service: "web" },
        addresses: [expect.stringMatching(/^[\d.]+\.2$/)],
        services: ["shop/web"],
        annotations: { "endpoint.aether.io/port": "80" },
        unprotected: "",
      });
      const port = { protocol: Protocol.TCP, hostAddress: "0.0.0.0", hostPort: 8080, port: 80 };
      expect(web?.publishedPorts[0]).toMatchObject({ ...port, addresses: web?.addresses });
      const { networks = [] } = (await follower.read()) ?? {};
      expect(networks.filter(({ isDefault }) => isDefault)).toHaveLength(1);
      const network = networks.find(({ title }) => title === "shop_default");
      expect(network).toMatchObject({
        localSubnets: network?.subnets,
        hasResolver: kind === "Podman",
      });
      expect(await machine.sh(`ip route show dev ${network?.bridge}`)).toContain(
        network?.subnets[0],
      );
    });

    it("gives `compose run` its service's name, and an inherited label none", async () => {
      await engine.sh(
        `cd ${machine.directory}/shop; docker compose run -d --name once web httpd -f`,
      );
      // podman-compose does not mark such a container.
      const services = kind === "Docker" ? [] : ["shop/web"];
      expect(await listed(/^once$/)).toMatchObject({ name: { service: "web" }, services });
      await run("heir", "", "built");
      expect((await listed(/^heir$/))?.name).toBeUndefined();
    });

    it("names a network's projects before their containers start", async () => {
      await engine.sh(`for name in unused early; do docker network create $name; done
        docker network create --label com.docker.compose.project=blog blog_default
        docker create --network early --label ringwall.io/guest=vault busybox httpd
        docker create --network early built httpd`);
      const projects = (list?: ContainerList) =>
        Object.fromEntries(
          list?.networks.map((each) => [each.isDefault ? "default" : each.title, each.projects]) ??
            [],
        );
      const list = await until("both are known", (each) => projects(each).early?.length === 2);
      expect(projects(list)).toEqual({
        default: [""],
        shop_default: ["shop"],
        blog_default: ["blog"],
        early: ["", "vault"],
        unused: [],
      });
    });

    it("follows a container through a second network, a pause, a restart and its end", async () => {
      await engine.sh("docker network create back");
      await run("tool", "--network shop_default --label ringwall.io/guest=tool");
      const first = await listed(/^tool$/);
      expect(first?.name).toMatchObject({ project: "tool", service: "" });
      await engine.sh("docker network connect back tool");
      const joined = await listed(/^tool$/, ({ addresses }) => addresses.length === 2);
      expect(joined?.run).not.toBe(first?.run);
      await engine.sh("docker pause tool");
      await run("later");
      await listed(/^later$/);
      expect((await listed(/^tool$/))?.run).toBe(joined?.run);
      await engine.sh("docker unpause tool; docker restart -t 0 tool");
      await listed(/^tool$/, ({ run }) => run !== joined?.run);
      await engine.sh("docker kill tool");
      await until(
        "tool is gone",
        ({ containers }) => !containers.some(({ title }) => title === "tool"),
      );
    });

    it("says which containers the rules cannot protect", async () => {
      const parent = "-o parent=eth0 --subnet 10.20.9.0/24";
      await engine.sh(`docker network create -d macvlan ${parent} lan`);
      const cases = [
        ["on-host", "host", "host network"],
        ["on-lan", "lan", "macvlan network"],
        ["sidecar", "container:on-lan", "macvlan network"],
        ["intruder", "container:once", "shares the network and the rules of once"],
        ["alone", "none", ""],
      ];
      for (const [name, network, unprotected] of cases) {
        await run(`${name}`, `--network ${network}`);
        expect(await listed(new RegExp(`^${name}$`))).toMatchObject({ addresses: [], unprotected });
      }
    });

    it("reports a stopped engine, and follows it again", async () => {
      await engine.sh("docker kill $(docker ps --quiet)");
      await engine.stop();
      const list = await until("a problem", ({ problem }) => problem.includes("not running"));
      expect(list?.networks.map(({ title }) => title)).toContain("shop_default");
      await engine.resume();
      await run("again");
      await listed(/^again$/);
    });
  });
});
