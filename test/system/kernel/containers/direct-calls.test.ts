/** Calls from other machines to a container's own address, on real engines with their default settings. */
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { type Attempt, Peer, type PeerPort } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ANSWER_MS, type Call, expectOpen, expectSilent } from "../../../support/kernel/calls.ts";
import { ContainerHost, type EngineType } from "../../../support/kernel/container-host.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { NEWEST_PODMAN } from "../../../support/kernel/podman-engine.ts";
import type { Host } from "../../../support/lab/host.ts";
import { DEADLINE_MS, Lab } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

const PORTS: readonly PeerPort[] = [
  { protocol: "tcp", port: 80 },
  { protocol: "udp", port: 80 },
];
const [HOST, HOST6] = ["10.1.0.11", "fd00:1::11"];
const [APP, APP6] = ["172.30.0.10", "fd00:30::10"];
const PUBLISH = "-p 8200:80 -p 8200:80/udp";
const IDLE = "--stop-signal KILL busybox httpd -f -p 9";

/** As with a reverse proxy, everyone may call the host's port 80, which is also the containers' port. */
const rules = (ports = "8200, 8200/udp") => `kind: Ruleset
name: docker
scope: role=docker
rules:
  - { peers: [role=friend], ports: [${ports}] }
  - { peers: [role=friend, role=neighbour], ports: [80, 80/udp] }
`;

/** Docker masquerades IPv6 by default from version 27 on. From 28 on, it drops direct calls unless it is told not to. */
const DOCKER: EngineType = {
  async start(machine) {
    const isNew = Number(/\d+/.exec(await machine.sh("dockerd --version"))) >= 28;
    const settings = isNew
      ? { "allow-direct-routing": true }
      : { experimental: true, ip6tables: true };
    return DockerEngine.start(machine, [], settings);
  },
};

/** The agent's systemd unit grants only this capability. */
const AS_UNIT = ["setpriv", "--bounding-set=-all,+net_admin"];

type Machine = Call["from"];

function call(
  from: Machine,
  address: string,
  port = 80,
  protocol: Attempt["protocol"] = "tcp",
): Call {
  return { from, protocol, address, port };
}

/** Returns a call over each protocol to each address. */
function calls(from: Machine, ...addresses: readonly string[]): Call[] {
  return addresses.flatMap((address) =>
    PORTS.map(({ protocol }) => call(from, address, 80, protocol)),
  );
}

/** A host with an engine, and two workloads that have routes to everything behind it. */
async function startScene(type: EngineType) {
  await using stack = new AsyncDisposableStack();
  const hosts = { friend: { labels: "role=friend" }, neighbour: { labels: "role=neighbour" } };
  const lab = stack.use(await Lab.start({ hosts, ports: PORTS }));
  const host = stack.use(await ContainerHost.start(lab, 1, type));
  const { agent = {} } = host.options;
  const startAgent = (...args: string[]) =>
    host.startAgent({ ...agent, args: [...(agent.args ?? []), ...args], wrapper: AS_UNIT });
  await host.stopAgent();
  startAgent();
  stack.use(await Peer.start(host.host, [{ protocol: "tcp", port: 22 }]));
  const [friend, neighbour] = [lab.host("friend"), lab.host("neighbour")];
  for (const each of [friend, neighbour]) {
    await each.sh(`ip route add 172.16.0.0/12 via ${HOST}; ip route add fd00:30::/32 via ${HOST6}`);
  }
  await lab.apply(rules());
  await lab.synced();
  const owned = stack.move();
  let count = 0;
  return {
    lab,
    host,
    friend,
    neighbour,
    startAgent,
    /** Runs a container, with a server in its network namespace. */
    async run(options: string): Promise<Machine> {
      const name = `c${count++}`;
      await host.engine.sh(`docker run -d --name ${name} ${options} ${IDLE}`);
      const netns = `${host.host.netns}-${name}`;
      await symlink(await host.engine.networkNamespace(name), `/run/netns/${netns}`);
      try {
        return { peer: owned.use(await Peer.start({ name, netns, addresses: [] }, PORTS)) };
      } finally {
        await rm(`/run/netns/${netns}`);
      }
    },
    /** Adds a machine at `NETWORK.2`, on a new bridge of the host. */
    async addVm(bridge: string, network: string): Promise<Host> {
      const vm = await lab.addHost(`vm${count++}`, { addresses: [`10.1.1.${count}/16`] });
      await host.sh(`ip link add ${bridge} type bridge
        ip address add ${network}.1/24 dev ${bridge}
        ip link add vnet${count} type veth peer name eth1 netns ${vm.host.netns}
        ip link set vnet${count} master ${bridge} up; ip link set ${bridge} up
        iptables -I DOCKER-USER -i ${bridge} -j ACCEPT; iptables -I DOCKER-USER -o ${bridge} -j ACCEPT`);
      await vm.sh(`ip link delete eth0; ip address add ${network}.2/24 dev eth1
        ip link set eth1 up; ip route add default via ${network}.1`);
      return vm;
    },
    /** Waits until the host's table has seen something. */
    surveyed(text: string): Promise<string> {
      const list = () => host.nft("list", "table", "inet", "ringwall");
      return eventually(`rules for ${text}`, list, (table) => table.includes(text), DEADLINE_MS);
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

kernelSuite("a call to a container's own address", () => {
  it("counts as a call to the published port on Docker, in simulation and once enforced", async () => {
    await using scene = await startScene(DOCKER);
    const { lab, host, friend, neighbour, run, addVm, surveyed } = scene;
    await lab.ringwall("mode hv-1 simulation --wait=90");
    await host.engine.sh(`docker network create --subnet 172.30.0.0/24 --ipv6 --subnet fd00:30::/64 apps
      docker network create --subnet 172.29.0.0/24 -o com.docker.network.bridge.name=named named
      docker network create --subnet 172.28.0.0/24 -o com.docker.network.bridge.enable_ip_masquerade=false routed`);
    const app = await run(`--network apps --ip ${APP} --ip6 ${APP6} ${PUBLISH}`);
    const other = await run("--network apps --ip 172.30.0.11");
    await run("--network named --ip 172.29.0.10 -p 8300:80");
    await run("--network routed --ip 172.28.0.10 -p 8400:80");
    // One VM is masqueraded. The other is routed, on a bridge whose name could be Docker's.
    const [vm, routedVm] = [await addVm("virbr0", "172.27.0"), await addVm("br-data", "172.26.0")];
    await host.sh("iptables -t nat -A POSTROUTING -s 172.27.0.0/24 ! -o virbr0 -j MASQUERADE");
    await mkdir(`${host.directory}/image`);
    const step = `["/bin/busybox", "nc", "${friend.address()}", "80", "-e", "/bin/busybox", "true"]`;
    await writeFile(`${host.directory}/image/Dockerfile`, `FROM busybox\nRUN ${step}\n`);
    const expectBystanders = async () => {
      await expectOpen(
        ...calls(app, neighbour.address(), neighbour.address(6)),
        ...calls(other, APP, APP6),
        ...calls(vm, APP, neighbour.address()),
        ...calls(routedVm, APP),
        ...calls(neighbour, "172.27.0.2", "172.26.0.2"),
        call(neighbour, "172.28.0.10"),
        call(neighbour, HOST, 22),
        call(friend, HOST, 8200),
        ...calls(friend, APP, APP6),
      );
      await host.engine.sh(`DOCKER_BUILDKIT=0 docker build -q --no-cache ${host.directory}/image`);
    };
    const denied = [...calls(neighbour, APP, APP6), call(neighbour, "172.29.0.10")];
    await surveyed("172.29.0.10");
    await expectBystanders();
    await expectOpen(...denied);

    const notAllowed = async () => {
      const { flows } = await lab.json("flows role=docker --not-allowed");
      const rows = flows.map(
        (each: Record<string, string>) => `${each.from} ${each.target} ${each.answer}`,
      );
      return `${[...new Set(rows)].sort()}`;
    };
    const wanted = ["8200/tcp", "8200/udp", "8300/tcp"].map((port) => `neighbour ${port} ANSWERED`);
    await eventually("the flows", notAllowed, (rows) => rows === `${wanted}`, DEADLINE_MS);

    for (const each of [friend, neighbour]) await each.peer.hold("app", call(each, APP));
    const report = await lab.ringwall("mode hv-1 enforced --override test --wait=90");
    expect(report).toMatch(/not safe.*neighbour → hv-1 +8200\/tcp/s);
    await expectSilent(...denied, call(neighbour, HOST, 8200), call(friend, "172.29.0.10"));
    expect(await neighbour.peer.echo("app")).not.toBe("open");
    expect(await friend.peer.echo("app", ANSWER_MS)).toBe("open");
    await expectBystanders();

    await lab.apply(rules("8300"), "--override", "test", "--wait=90");
    expect(await friend.peer.echo("app")).not.toBe("open");
    await expectSilent(...calls(friend, APP, APP6));
    await expectOpen(call(friend, "172.29.0.10"));
    expect(host.agent.log).not.toMatch(/drift|cannot read/);
  }, 600_000);

  it("is closed on a later network, without an agent, after a flush and from boot", async () => {
    await using scene = await startScene(DOCKER);
    const { lab, host, friend, neighbour, run, surveyed, startAgent } = scene;
    await lab.ringwall("mode hv-1 enforced --wait=90");
    await host.stopAgent();
    await host.engine.sh("docker network create --subnet 172.30.0.0/24 apps");
    await run(`--network apps --ip ${APP} --restart always -p 8200:9`);
    const expectJudged = async () => {
      await expectSilent(call(neighbour, APP, 9));
      const page = await friend.sh(
        `busybox timeout ${ANSWER_MS / 1000} busybox wget -qO- ${APP}:9`,
      );
      expect(page).toBe("served\n");
    };
    const drops = async () =>
      /packets (\d+) .*"denied"/.exec(
        await host.nft("list", "chain", "inet", "ringwall", "published"),
      )?.[1];
    await expectSilent(call(neighbour, APP, 9));
    expect(Number(await drops())).toBeGreaterThan(0);

    startAgent();
    await surveyed(APP);
    await lab.synced();
    await expectJudged();
    await host.reboot();
    await expectJudged();

    startAgent();
    await lab.synced();
    await eventually(
      "the guard",
      () => host.nft("list", "tables"),
      (text) => text.includes("ringwall_guard"),
      DEADLINE_MS,
    );
    await run("--network apps --ip 172.30.0.11 -p 8300:80");
    await surveyed("172.30.0.11");
    const pace = { durationMs: 3000, timeoutMs: 200, width: 8 };
    const attempts = neighbour.peer.hammer(call(neighbour, "172.30.0.11"), pace);
    await host.nft("flush", "ruleset");
    expect(Object.keys(await attempts)).toEqual(["silent"]);
  }, 600_000);

  it("follows tiers, interfaces and always-accept ports, and ends if it is older than the rules", async () => {
    await using scene = await startScene(DOCKER);
    const { lab, host, friend, neighbour, run, startAgent } = scene;
    await lab.ringwall("mode hv-1 enforced --wait=90");
    await host.stopAgent();
    await host.sh("nft delete table inet ringwall");
    await host.engine.sh("docker network create --subnet 172.30.0.0/24 apps");
    const at = (number: number) => `172.30.0.${number}`;
    for (const number of [10, 11, 12])
      await run(`--network apps --ip ${at(number)} -p ${8190 + number}:80`);
    for (const each of [friend, neighbour]) await each.peer.hold("app", call(each, APP));
    startAgent("--always-accept", `tcp/8202@${neighbour.cidr()}`);
    const isCut = (outcome: string) => outcome !== "open";
    await eventually("the call ends", () => neighbour.peer.echo("app"), isCut, DEADLINE_MS);
    expect(await friend.peer.echo("app", ANSWER_MS)).toBe("open");

    const admin = `kind: Ruleset
name: guardrails
tier: admin
priority: 1
scope: role=docker
rules:
  - { action: pass, peers: [role=friend], ports: [8200] }
  - { action: deny, peers: [role=friend, role=neighbour], ports: [8200, 8202] }
  - { action: allow, peers: [role=friend], ports: [8201], interfaces: [wg0] }
  - { action: allow, peers: [role=neighbour], entries: [any] }`;
    await lab.apply(admin, "--override", "test", "--wait=90");
    await expectOpen(call(friend, at(10)), call(neighbour, at(11)), call(neighbour, at(12)));
    await expectSilent(call(neighbour, at(10)), call(friend, at(11)), call(friend, at(12)));
    await lab.apply(admin.replace("wg0", "eth0"), "--override", "test", "--wait=90");
    await expectOpen(call(friend, at(11)));
  }, 600_000);

  it.each([
    ["Docker", DOCKER],
    ["Podman", NEWEST_PODMAN],
  ])(
    "is left to the rules of an enforced container on %s, and of no other",
    async (_, type) => {
      await using scene = await startScene(type);
      const { lab, host, friend, neighbour, run, surveyed } = scene;
      const project = (mode: string) => `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: ${mode}
---
{ kind: Ruleset, name: web, scope: compose/service=web, rules: [{ peers: [role=neighbour], ports: [80] }] }`;
      await host.startFollower();
      await lab.apply(project("visibility"));
      await lab.ringwall("mode hv-1 enforced --wait=90");
      await host.engine.sh("docker network create --subnet 172.30.0.0/24 apps");
      await host.sh("iptables -I FORWARD -j ACCEPT");
      const labels =
        "--label com.docker.compose.project=shop --label com.docker.compose.service=web";
      await run(`--network apps --ip ${APP} ${labels} ${PUBLISH}`);
      await surveyed(APP);
      await lab.synced(["shop_web_hv-1"]);
      await expectOpen(call(friend, APP));
      await expectSilent(call(neighbour, APP));

      await lab.apply(project("enforced"), "--override", "test", "--wait=90");
      await expectOpen(call(neighbour, APP));
      await expectSilent(call(friend, APP));

      const deny = "rules: [{ action: deny, peers: [role=neighbour], ports: [8200] }]";
      const admin = `{ kind: Ruleset, name: guardrails, tier: admin, priority: 1, scope: role=docker, ${deny} }`;
      await lab.apply(admin, "--override", "test", "--wait=90");
      await expectSilent(call(neighbour, APP));
    },
    600_000,
  );
});
