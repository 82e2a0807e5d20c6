/** The guests' tables beside a real Docker engine. The test plays the agent, so it decides what is listed. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { findExemptCalls, KernelFlowTable, NftablesGuestBackend } from "@ringwall/agent";
import { inNetns, Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import {
  ContainerNetworkSchema,
  EnforcementMode,
  GuestGapKind,
  Protocol,
  PublishedPortSchema,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { bootTableOf } from "../../../packages/host/guest-tables/src/boot/boot-table.ts";
import type {
  EngineLayout,
  GuestBinding,
  GuestTable,
} from "../../../packages/host/guest-tables/src/guest-backend.ts";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { DockerEngine } from "../../support/kernel/docker-engine.ts";
import { guestBody } from "../../support/kernel/guest-lab.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { admitting, enforced, policyOf } from "../../support/kernel/policies.ts";
import { denying, quarantined } from "../../support/kernel/quarantine-policies.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const [SUBNET, GATEWAY, WEB, OTHER] = ["10.88.1.0/24", "10.88.1.1", "10.88.1.10", "10.88.1.11"];
const [HOST, HOST6, FRIEND] = ["10.20.9.1", "[fd20:9::1]", "10.20.9.2"];
const ONLY_FRIEND = enforced([{ to: "tcp 80", from: [`${FRIEND}/32`] }]);
const FRIEND6 = "fd20:9::2";
const PUBLIC = enforced([{ to: "tcp 80", from: EVERYBODY }]);

/** A machine, or the name of a container. */
type Caller = Machine | string;
type Call = readonly [from: Caller, to: string];

kernelSuite("the tables of a host with containers", () => {
  chained();

  let lab: Netlab;
  let host: Machine;
  let friend: Machine;
  let stranger: Machine;
  let docker: DockerEngine;
  let backend: NftablesGuestBackend;
  let bridge: string;
  const namespaces = new Map<string, string>();

  /** Replaces the backend, as a restart of the agent does. */
  function restartAgent(state = "state"): void {
    backend?.close();
    backend = new NftablesGuestBackend({
      directory: join(host.directory, state),
      nft: inNetns(host.host.netns, ["nft"]),
      readHostFile: (path) =>
        path.startsWith("/etc/")
          ? Promise.resolve(undefined)
          : host.sh(`cat ${path}`).catch(() => undefined),
    });
  }

  async function start(name: string, flags: string): Promise<void> {
    await docker.sh(`docker run -d --name ${name} ${flags} busybox httpd -f`);
    namespaces.set(name, await docker.networkNamespace(name));
  }

  const sh = (from: Caller, command: string) =>
    typeof from === "string"
      ? host.sh(`nsenter --net=${namespaces.get(from)} ${command}`)
      : from.sh(command);

  /** Expects an answer to each call in `open`, and to none in `closed`. */
  async function expectCalls(open: readonly Call[], closed: readonly Call[] = []): Promise<void> {
    const get =
      (seconds: number) =>
      async ([from, to]: Call) =>
        (
          await sh(from, `timeout ${seconds} busybox wget -Y off -qO- http://${to}/ || true`)
        ).trim();
    const answers = [...open.map(get(ANSWER_MS / 1000)), ...closed.map(get(2))];
    expect(await Promise.all(answers)).toEqual([
      ...open.map(() => "served"),
      ...closed.map(() => ""),
    ]);
  }

  const fromFile = (): GuestTable => ({
    bindings: new Map([[WEB, { workload: "web", rules: guestBody(ONLY_FRIEND) }]]),
    bodies: [],
    networks: [],
    closesUnbound: false,
  });

  /** Returns the table for the follower's list. */
  function fromEngine(
    web: Partial<GuestBinding> = {},
    other: Partial<GuestBinding> = {},
  ): GuestTable {
    const port = { protocol: Protocol.TCP, hostPort: 8080, port: 80, addresses: [WEB] };
    return {
      bindings: new Map<string, GuestBinding>([
        [WEB, { workload: "web", rules: guestBody(ONLY_FRIEND), run: "web 1", ...web }],
        [OTHER, { workload: "other", rules: "open", run: "other 1", ...other }],
      ]),
      bodies: [],
      networks: [],
      closesUnbound: true,
      engine: {
        publishedPorts: ["0.0.0.0", "::"].map((hostAddress) =>
          create(PublishedPortSchema, { ...port, hostAddress }),
        ),
        networks: [
          create(ContainerNetworkSchema, { bridge, subnets: [SUBNET], hasResolver: true }),
        ],
        closedBridges: [bridge],
        closesNewBridges: true,
      },
    };
  }

  async function install(table: GuestTable): Promise<void> {
    expect([...(await backend.install(table))]).toEqual([]);
  }

  const gapKinds = async () =>
    [...(await backend.survey.findGaps()).values()].map(({ kind }) => kind);

  beforeAll(async () => {
    lab = await Netlab.open("ct");
    const at = (n: number) => ({ addresses: [`10.20.9.${n}/24`, `fd20:9::${n}/64`] });
    const compile = { alwaysAccept: [{ protocol: "tcp", port: 8081 }] };
    host = await Machine.add(lab, "hv", { ...at(1), backend: { compile } });
    friend = await Machine.add(lab, "friend", at(2));
    stranger = await Machine.add(lab, "stranger", at(3));
    docker = await DockerEngine.start(host);
    bridge = `br-${(await docker.sh(`docker network create shop --subnet ${SUBNET}`)).slice(0, 12)}`;
    await start("web", `--network shop --ip ${WEB} -p 8080:80 -p 8081:80`);
    await start("other", `--network shop --ip ${OTHER}`);
    restartAgent();
  });

  afterAll(async () => {
    backend?.close();
    for (const part of [docker, host, friend, stranger, lab]) await part?.[Symbol.asyncDispose]();
  });

  it("keeps docker-proxy from carrying callers to a guest from a file, also at an always-accept port", {
    tags: "core",
  }, async () => {
    await host.enforce(enforced([{ to: "tcp 8080", from: EVERYBODY }]));
    const proxied: Call[] = [
      [stranger, `${HOST6}:8080`],
      [stranger, `${HOST6}:8081`],
      ["other", `${HOST}:8080`],
    ];
    await expectCalls(proxied);
    await install(fromFile());
    await expectCalls(
      [
        [friend, `${HOST}:8080`],
        [host, OTHER],
      ],
      [...proxied, [stranger, `${HOST}:8080`]],
    );
    const asUser = "setpriv --reuid 65534 busybox wget -Y off -qO-";
    expect(await host.sh(`${asUser} http://${WEB}/`)).toContain("served");
    expect(await gapKinds()).toEqual([GuestGapKind.PROXIED]);
  });

  it("needs the host's rule too for a guest from a file", async () => {
    await host.enforce(admitting(enforced([])));
    await expectCalls([], [[friend, `${HOST}:8080`]]);
  });

  it("leaves a listed port to its enforced container, and out of the host's flows", async () => {
    let table: GuestTable | undefined;
    const flows = new KernelFlowTable({
      nft: inNetns(host.host.netns, ["nft"]),
      exemptCalls: () => findExemptCalls(table),
    });
    onTestFinished(() => flows.remove());
    const readPorts = async () =>
      (await flows.read(() => Math.floor(Date.now() / 1000))).reading.members.map(
        ({ port }) => port,
      );
    await readPorts();
    await expectCalls([[friend, `${HOST}:8081`]]);
    table = fromEngine();
    await install(table);
    await readPorts();
    await expectCalls([[friend, `${HOST}:8080`]], [[stranger, `${HOST}:8080`]]);
    expect(await readPorts()).toEqual([8081]);
    // The container cannot record a call that docker-proxy takes, so the host does, also a denied one.
    await expectCalls([], [[stranger, `${HOST6}:8080`]]);
    expect((await readPorts()).sort()).toEqual([8080, 8081]);
    expect((await host.counters()).wouldDrops).not.toContainEqual(
      expect.objectContaining({ source: stranger.address() }),
    );
  });

  it("still applies the host's admin tier and quarantine, but no other tier", async () => {
    const call: Call = [friend, `${HOST}:8080`];
    const denying = (tier: "admin" | "ordinary") =>
      admitting(withOrdered(enforced([]), [["in", tier, "deny", "tcp/8080", EVERYBODY]]));
    for (const policy of [denying("admin"), admitting(quarantined(enforced([]), "node"))]) {
      await host.enforce(policy);
      await expectCalls([], [call]);
    }
    await host.enforce(denying("ordinary"));
    await expectCalls([call]);
  });

  it("applies a container's rules to the callers of docker-proxy, in their order", async () => {
    const [byFriend, byStranger]: [Call, Call] = [
      [friend, `${HOST6}:8080`],
      [stranger, `${HOST6}:8080`],
    ];
    const hairpin: Call = ["other", `${HOST}:8080`];
    const own: Call = ["web", `${HOST}:8080`];
    const withRules = (policy: WorkloadPolicy) => install(fromEngine({ rules: guestBody(policy) }));
    await host.enforce(admitting(enforced([])));
    await withRules(PUBLIC);
    await expectCalls([byFriend, byStranger, hairpin, own]);
    expect((await backend.repairDrift()).detail).toBe("");
    // Only the members of a set change.
    await withRules(enforced([{ to: "tcp 80", from: [`${FRIEND6}/128`, `${OTHER}/32`] }]));
    await expectCalls([byFriend, hairpin], [byStranger]);
    await withRules(enforced([{ to: "tcp 80", from: ["fd20:9::3/128", `${FRIEND}/32`] }]));
    await expectCalls([byStranger, own], [byFriend, hairpin]);
    await withRules(
      withOrdered(PUBLIC, [
        ["in", "admin", "pass", "tcp/80", [`${FRIEND6}/128`]],
        ["in", "admin", "deny", "tcp/80", ["fd20:9::/64"]],
        ["in", "admin", "deny", "tcp/8080", EVERYBODY],
      ]),
    );
    await expectCalls([byFriend, hairpin], [byStranger]);
    await withRules(
      withOrdered(enforced([]), [
        ["in", "ordinary", "allow", "tcp/80", [`${FRIEND6}/128`], { expiresUnixS: 4_000_000_000 }],
        ["in", "ordinary", "allow", "tcp/80", EVERYBODY, { expiresUnixS: 1_000_000_000 }],
      ]),
    );
    await expectCalls([byFriend], [byStranger]);
    await withRules(
      withOrdered(enforced([{ to: "tcp 8080", from: EVERYBODY }]), [
        ["in", "ordinary", "allow", "tcp/80", EVERYBODY, { interfaces: ["eth0"] }],
      ]),
    );
    await expectCalls([], [byFriend, hairpin]);
    const silent = withOrdered(enforced([]), [["out", "admin", "deny", "any", EVERYBODY]]);
    await install(fromEngine({ rules: guestBody(PUBLIC) }, { rules: guestBody(silent) }));
    await expectCalls([byFriend], [hairpin]);
    await withRules(denying(PUBLIC, "bridged1"));
    await expectCalls([byFriend, hairpin]);
    await withRules(quarantined(PUBLIC, "bridged1"));
    await expectCalls([], [byFriend, hairpin]);
    await withRules(PUBLIC);
    for (const policy of [
      withOrdered(enforced([]), [["in", "admin", "deny", "tcp/8080", EVERYBODY]]),
      quarantined(enforced([]), "node"),
    ]) {
      await host.enforce(admitting(policy));
      await expectCalls([], [byFriend, hairpin]);
    }
    await host.enforce(admitting(enforced([])));
  });

  it("keeps an open call through docker-proxy past the host's cuts, but not past a quarantine", async () => {
    const answer = join(host.directory, "answer");
    /** Connects, makes the change, and only then sends the request. */
    async function ask(change: () => Promise<unknown>, seconds: number): Promise<string> {
      await install(fromEngine({ rules: guestBody(PUBLIC) }));
      await friend.sh(`rm -f ${answer}*`);
      const asking = friend.sh(`timeout 60 bash -c 'exec 3<>/dev/tcp/fd20:9::1/8080
        touch ${answer}.open; until [ -e ${answer}.go ]; do sleep 0.1; done
        printf "GET / HTTP/1.0\\r\\n\\r\\n" >&3; timeout ${seconds} cat <&3' || true`);
      await eventually("the call is open", () => existsSync(`${answer}.open`), Boolean, ANSWER_MS);
      await change();
      await friend.sh(`touch ${answer}.go`);
      return asking;
    }
    const narrow = () => host.enforce(admitting(enforced([{ to: "tcp 22", from: EVERYBODY }])));
    expect(await ask(narrow, ANSWER_MS / 1000)).toContain("served");
    const isolated = fromEngine({ rules: guestBody(quarantined(PUBLIC, "bridged1")) });
    expect(await ask(() => install(isolated), 2)).toBe("");
  });

  it("opens no other program's port beside a published one, or after it", async () => {
    await host.peer.serve([{ protocol: "tcp", port: 8085 }]);
    const connects = async (address: string, seconds: number) =>
      (
        await friend.sh(
          `busybox nc -w ${seconds} ${address} 8085 -e /bin/true 2>&1 && echo open || true`,
        )
      ).includes("open");
    const publishing = (hostAddress: string, more: Partial<EngineLayout> = {}) => {
      const { engine, ...table } = fromEngine({ rules: guestBody(PUBLIC) });
      const port = { protocol: Protocol.TCP, hostAddress, hostPort: 8085, port: 80 };
      const publishedPorts = [create(PublishedPortSchema, { ...port, addresses: [WEB] })];
      return install({
        ...table,
        ...(engine && { engine: { ...engine, publishedPorts, ...more } }),
      });
    };
    await publishing("0.0.0.0");
    expect([await connects(HOST, ANSWER_MS / 1000), await connects("fd20:9::1", 1)]).toEqual([
      true,
      false,
    ]);
    await publishing(GATEWAY);
    expect(await connects(HOST, 1)).toBe(false);
    await publishing("0.0.0.0", { isOutdated: true });
    expect(await connects(HOST, 1)).toBe(false);
  });

  it("returns the port to the host's rules while the container is not enforced, or has no table", async () => {
    await install(fromEngine({ rules: guestBody(policyOf(EnforcementMode.SIMULATION, [])) }));
    await expectCalls([], [[friend, `${HOST}:8080`]]);
    await install(fromEngine());
    await host.nft("delete table inet ringwall_guests");
    await expectCalls([], [[stranger, `${HOST}:8080`]]);
    await backend.repairDrift();
    expect((await backend.repairDrift()).detail).toBe("");
  });

  it("lets a container reach the resolver on its bridge, except under a quarantine", async () => {
    await host.peer.serve([{ protocol: "tcp", port: 53 }]);
    const ask = (from: Caller, address: string, seconds: number) =>
      sh(from, `busybox nc -w ${seconds} ${address} 53 -e /bin/true 2>&1 && echo open || true`);
    const silent = withOrdered(ONLY_FRIEND, [["out", "admin", "deny", "any", EVERYBODY]]);
    await install(fromEngine({ rules: guestBody(silent) }));
    expect(await ask("web", GATEWAY, ANSWER_MS / 1000)).toMatch(/open/);
    await stranger.sh(`ip route add ${SUBNET} via ${HOST}`);
    for (const answer of await Promise.all([ask("other", HOST, 1), ask(stranger, GATEWAY, 1)]))
      expect(answer).toMatch(/timed out/);
    await install(fromEngine({ rules: guestBody(quarantined(ONLY_FRIEND, "bridged1")) }));
    expect(await ask("web", GATEWAY, 1)).toMatch(/timed out/);
    await host.enforce(admitting(quarantined(enforced([]), "node")));
    expect(await ask("other", GATEWAY, 1)).toMatch(/timed out/);
    await host.enforce(admitting(policyOf(EnforcementMode.VISIBILITY, [])));
  });

  it("closes a bridge that the list lacks, also at boot, and none of the host's own", async () => {
    await host.sh(`for name in br-lan br-ex; do ip link add $name up type bridge; done
      ip address add 10.77.1.1/24 dev br-lan; ip address add 10.77.2.1/24 dev br-ex
      ip link add lan up master br-lan type veth peer name lan netns ${friend.host.netns}
      ip link add ex up master br-ex type veth peer name ex netns ${stranger.host.netns}`);
    await friend.sh("ip link set lan up; ip address add 10.77.1.2/24 dev lan");
    await stranger.sh("ip link set ex up; ip address add 10.77.2.2/24 dev ex");
    await docker.sh("docker network create new --subnet 10.88.2.0/24 --ipv6 --subnet fd88:2::/64");
    await start("one", "--network new --ip 10.88.2.2 -p 9090:80");
    await start("two", "--network new");
    const linkLocal = /fe80:[\da-f:]+/.exec(await sh("one", "ip address show dev eth0"))?.[0];
    const closed: Call[] = [
      ["two", "10.88.2.2"],
      [friend, `${HOST}:9090`],
      [friend, `${HOST6}:9090`],
    ];
    const reaches = async (from: Caller, address: string, seconds: number) =>
      (await sh(from, `busybox ping -c 1 -W ${seconds} ${address} || true`)).includes(
        " 0% packet loss",
      );
    const leaks = (seconds: number) =>
      Promise.all([`${linkLocal}%eth0`, FRIEND, HOST].map((to) => reaches("two", to, seconds)));
    const expectClosed = async () => {
      await expectCalls([], closed);
      expect(await leaks(1)).toEqual([false, false, false]);
      expect(await reaches(friend, "10.77.1.1", 20)).toBe(true);
      expect(await reaches(stranger, "10.77.2.1", 20)).toBe(true);
    };
    await install(fromFile());
    await expectCalls(closed);
    await eventually(
      "the link-local address answers",
      () => leaks(2),
      (all) => all.every(Boolean),
      ANSWER_MS,
    );
    await install(fromEngine());
    await expectClosed();
    await backend.persist(bootTableOf(fromEngine()), true);
    await host.sh(`nft delete table inet ringwall_guests; nft delete table bridge ringwall_ports
      for file in ${host.directory}/state/boot-guest*.nft; do nft -f $file; done`);
    await expectClosed();
    await expectCalls(
      [],
      [
        [friend, `${HOST}:8080`],
        [friend, `${HOST6}:8080`],
      ],
    );
    restartAgent();
    await install(fromEngine());
  });

  it("gives a container that reuses an address nothing until the engine lists its run", async () => {
    await docker.sh("docker rm -f other");
    await backend.repairDrift();
    restartAgent();
    await install(fromEngine());
    await start("next", `--network shop --ip ${OTHER}`);
    await backend.repairDrift();
    await sh(
      "next",
      "nft 'table ip seen { chain input { type filter hook input priority 0; icmp type echo-request counter; }; }'",
    );
    // The host still knows the MAC address, so it sends without asking.
    const mac = (
      await docker.sh("docker inspect -f '{{.NetworkSettings.Networks.shop.MacAddress}}' next")
    ).trim();
    await host.sh(`ip neigh replace ${OTHER} dev ${bridge} lladdr ${mac} nud reachable
      busybox ping -c 1 -W 1 ${OTHER} || true`);
    expect(await sh("next", "nft list table ip seen")).toContain("packets 0 ");
    await expectCalls([], [["web", OTHER]]);
    await install(fromEngine({}, { run: "next 1" }));
    // The last call's ARP requests are about to time out, which would fail the next call too.
    await sh("web", "ip neigh flush all");
    await expectCalls([["web", OTHER]]);
    expect((await backend.repairDrift()).detail).toBe("");
  });

  it("keeps a guest from a file closed at a new port, also after a flush and without any state", async () => {
    await install(fromFile());
    await docker.sh("docker rm -f web");
    await start("web", `--network shop --ip ${WEB} -p 8082:80`);
    await backend.repairDrift();
    await expectCalls([[friend, `${HOST}:8082`]], [[stranger, `${HOST6}:8082`]]);

    await host.nft("flush ruleset");
    await expectCalls([[stranger, `${HOST}:8082`]]);
    restartAgent("lost");
    await install(fromFile());
    await expectCalls(
      [],
      [
        [stranger, `${HOST}:8082`],
        [stranger, `${HOST6}:8082`],
      ],
    );
  });
});
