import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../../../support/kernel/calls.ts";
import { imageScript } from "../../../../support/kernel/container-engine.ts";
import { ContainerHost, type EngineType } from "../../../../support/kernel/container-host.ts";
import { RouteFleet } from "../../../../support/kernel/route-fleet.ts";
import type { Host } from "../../../../support/lab/host.ts";
import { DEADLINE_MS } from "../../../../support/lab/lab.ts";
import { chained } from "../../../../support/vitest/chained.ts";

const DOCUMENTS = `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: enforced
---
kind: Inventory
name: hosts
selector: role=docker
mode: enforced
---
kind: Ruleset
name: db
scope: compose/service=db
rules: [{ peers: [{ workloads: compose/service=job }], entries: [udp/7000] }]
---
kind: Ruleset
name: vault
scope: compose/service=vault
outbound: []
`;
const [DB, OUTSIDE, VM] = ["10.77.1.200", "10.1.0.99", "192.168.122.9"];
const STEP_MS = 600_000;

export interface Variant {
  readonly engine: EngineType;
  /** The command that builds an image. The engine lists only the classic builder's steps. */
  readonly builder: string;
  /** The number of short jobs. */
  readonly jobs: number;
}

/** Defines the tests of new containers and image builds for one engine. */
export function firstPacketSteps({ engine, builder, jobs }: Variant): void {
  chained();
  let fleet: RouteFleet;
  let host: ContainerHost;
  let outside: Host;
  let vm: Host;
  const step = (title: string, body: () => Promise<void>) => it(title, body, STEP_MS);
  const labels = (service: string) =>
    `--label com.docker.compose.project=shop --label com.docker.compose.service=${service}`;
  const run = (flags: string, command: string) =>
    host.engine.sh(`docker run -v ${host.directory}/seen:/seen ${flags} peer ${command}`);
  /** Sends, and ends once the datagram to port 7000 has arrived, or after `seconds`. */
  const send = (text: string, seconds = 60, [to, log] = [DB, "db"]) =>
    `perl /datagrams.pl send ${to} ${text} /seen/${log} ${seconds}`;
  const job = (text: string, seconds?: number) =>
    run(`--rm --network shop ${labels("job")}`, send(text, seconds));
  const arrivals = async (file = "db") =>
    (await readFile(join(host.directory, "seen", file), "utf8")).split("\n").slice(0, -1);
  const untilArrived = (line: string, file?: string) =>
    eventually(
      line,
      () => arrivals(file),
      (lines) => lines.includes(line),
      DEADLINE_MS,
    );
  const build = () => host.engine.sh(`cd ${host.directory}/build; ${builder} -q --no-cache .`);

  async function expectBystanders(): Promise<void> {
    const get = `busybox wget -Y off -qO- http://${OUTSIDE}`;
    expect(await host.engine.sh(`docker exec other ${get}`)).toContain("served");
    expect(await vm.sh(get)).toContain("served");
    const ssh = { protocol: "tcp", address: host.address(), port: 22 } as const;
    expect(await outside.peer.try(ssh, ANSWER_MS)).toBe("open");
  }

  beforeAll(async () => {
    fleet = await RouteFleet.start();
    host = await ContainerHost.start(fleet, 1, engine);
    const { directory } = host;
    Object.assign(host.options, { ports: [{ protocol: "tcp", port: 22 }] });
    outside = await fleet.addHost("outside", { addresses: [`${OUTSIDE}/16`] });
    vm = await fleet.addHost("vm", { addresses: [] });
    await Promise.all([host.startServer(), outside.startServer()]);
    for (const folder of ["image/bin", "seen", "build"])
      await mkdir(join(directory, folder), { recursive: true });
    await copyFile(join(import.meta.dirname, "../datagrams.pl"), `${directory}/image/datagrams.pl`);
    for (const file of ["db", "outside"]) await writeFile(`${directory}/seen/${file}`, "");
    await writeFile(
      `${directory}/build/Dockerfile`,
      `FROM peer\nRUN wget -Y off -qO- http://${OUTSIDE}\nRUN wget -Y off -qO- http://${OUTSIDE}\n`,
    );
    await host.engine.sh(`ln -s busybox ${directory}/image/bin/sh; mkdir ${directory}/image/dev
      ${imageScript("peer", `${directory}/image`, ["busybox", "perl"])}
      docker network create shop --subnet 10.77.1.0/24`);
    await outside.sh(`cd ${directory}/image; busybox httpd -h .
      perl datagrams.pl listen ../seen/outside >/dev/null 2>&1 &`);
    await outside.sh(`ip route add 192.168.122.0/24 via ${host.address()}`);
    await host.sh(`ip link add virbr0 up type bridge; ip address add 192.168.122.1/24 dev virbr0
      ip link add vnet0 master virbr0 up type veth peer name nic netns ${vm.host.netns}
      iptables -I FORWARD -i virbr0 -j ACCEPT; iptables -I FORWARD -o virbr0 -j ACCEPT`);
    await vm.sh(`ip address add ${VM}/24 dev nic; ip link set nic up
      ip route replace default via 192.168.122.1; ip route replace ${OUTSIDE} via 192.168.122.1`);
    await run(`-d --network shop --ip ${DB} ${labels("db")}`, "perl /datagrams.pl listen /seen/db");
    await run("-d --name other --network shop", "httpd -f");
    await host.startFollower();
    await fleet.shows("get workloads hv-1", /PENDING/);
    await fleet.ringwall("apply -f - --wait=90 --expect-closed 1", DOCUMENTS);
    await fleet.synced(["hv-1", "shop_db_hv-1"]);
  }, STEP_MS);

  afterAll(async () => {
    await host?.[Symbol.asyncDispose]();
    await fleet?.[Symbol.asyncDispose]();
  });

  step("a job's first datagrams wait until the engine has listed it", async () => {
    await host.follower?.whileFrozen(async () => {
      await run(`-d --rm --network shop ${labels("job")}`, send("held"));
      const queued = async () => Number((await host.sh(`cat ${QUEUES}`)).trim().split(/ +/)[2]);
      await eventually("both wait", queued, (count) => count === 2, DEADLINE_MS);
      expect(await arrivals()).toEqual([]);
    });
    await untilArrived("7000 held");
    await expectBystanders();
  });

  step(`of ${jobs} short jobs, every allowed datagram arrives, and no denied one`, async () => {
    const names = Array.from({ length: jobs }, (_, number) => `job-${number}`);
    const left = [...names];
    const work = async () => {
      for (let name = left.shift(); name !== undefined; name = left.shift()) await job(name);
    };
    await Promise.all([work(), work()]);
    const expected = ["held", ...names].map((name) => `7000 ${name}`);
    expect((await arrivals()).sort()).toEqual(expected.sort());
    await expectBystanders();
  });

  step("a job that is not admitted loses nothing either, and gains nothing", async () => {
    const before = await arrivals();
    const both = `sh -c '${send("guest", 0)}; ${send("guest", 60, [OUTSIDE, "outside"])}'`;
    await run("--rm --network shop", both);
    await untilArrived("7000 guest", "outside");
    expect(await arrivals()).toEqual(before);
  });

  step("a flood takes a bounded share of the queue", async () => {
    await host.follower?.whileFrozen(async () => {
      const flood = `sh -c 'perl /datagrams.pl flood ${DB}; echo > /seen/flooded; busybox sleep 99'`;
      await run(`-d --name flood --network shop ${labels("web")}`, flood);
      await eventually(
        "the flood ends",
        () => arrivals("flooded").catch(() => []),
        (l) => l.length > 0,
        DEADLINE_MS,
      );
      const queued = async () => Number((await host.sh(`cat ${QUEUES}`)).trim().split(/ +/)[2]);
      await eventually("the rest has met the rules", queued, (count) => count <= 128, DEADLINE_MS);
    });
    await job("beside");
    await untilArrived("7000 beside");
    await host.engine.sh("docker rm --force flood");
    expect((await arrivals()).join()).not.toContain("flood");
  });

  step("an image build keeps its network beside an enforced container", async () => {
    await run(`-d --name vault ${labels("vault")}`, "httpd -f");
    await fleet.synced(["hv-1", "shop_vault_hv-1"]);
    for (let round = 0; round < 3; round++) await build();
    await expectBystanders();
  });

  step("an enforced container never passes as a build, even with a build's address", async () => {
    const format = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}";
    const own = (await host.engine.sh(`docker inspect -f '${format}' vault`)).trim();
    const near = (offset: number) => own.replace(/\d+$/, (last) => `${Number(last) + offset}`);
    const forge = [1, 2, 3, 4, 50].map(
      (offset) => `perl /datagrams.pl forge ${OUTSIDE} ${near(offset)} &`,
    );
    const forger = `sh -c '${forge.join(" ")} ${send("vault", 5, [OUTSIDE, "outside"])}'`;
    const before = await arrivals("outside");
    for (let round = 0; round < 3; round++)
      await Promise.all([run(`--rm --cap-add NET_RAW ${labels("vault")}`, forger), build()]);
    expect(await arrivals("outside")).toEqual(before);
  });

  step("without an agent, a new container and a build are closed", async () => {
    const before = await arrivals();
    await host.agent.crash();
    await job("orphan", 3);
    // The first process of a container ignores the signal, so wget must not replace the shell.
    await writeFile(
      `${host.directory}/build/Dockerfile`,
      `FROM peer\nRUN busybox timeout 3 wget -Y off -qO- http://${OUTSIDE} && true\n`,
    );
    await expect(build()).rejects.toThrow();
    expect(await arrivals()).toEqual(before);
    await expectBystanders();
    host.startAgent();
    // The control plane may not have missed the agent yet.
    await eventually("the queue is back", () => host.sh(`cat ${QUEUES}`), Boolean, DEADLINE_MS);
    await job("again");
    await untilArrived("7000 again");
  });
}

const QUEUES = "/proc/net/netfilter/nfnetlink_queue";
