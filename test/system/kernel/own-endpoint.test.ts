import { join } from "node:path";
import { NftablesBackend, type NftablesGuestBackend } from "@ringwall/agent";
import { inNetns, Peer } from "@ringwall/devenv";
import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { expectCalls, serve } from "../../support/kernel/echo-calls.ts";
import { ADDRESSES, GUESTS, GuestLab, type Name, tableOf } from "../../support/kernel/guest-lab.ts";
import { withOrdered } from "../../support/kernel/ordered-policies.ts";
import {
  ALLOW,
  calling,
  callsTo,
  INNER,
  mapped,
  ownEndpointTests,
  PORTS,
  publishing,
  routeTo,
  rulesFor,
  startServices,
  VIRTUAL,
} from "../../support/kernel/own-endpoint-cases.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const ALL_PORTS = Object.values(PORTS);
const OPEN = calling(...rulesFor(ALLOW, ALL_PORTS));

kernelSuite("routed calls that pick the caller's own host", () => {
  let lab: GuestLab;
  let stops: (() => Promise<unknown>)[] = [];

  beforeAll(async () => {
    lab = await GuestLab.open("oe");
    for (const name of ["node", "far", ...GUESTS] as const) await lab.nft(name, "flush ruleset");
    stops = await startServices(lab);
  });

  afterAll(async () => {
    for (const stop of stops) await stop();
    await lab?.[Symbol.asyncDispose]();
  });

  describe("with tables", () => ownEndpointTests(() => lab));

  describe("with backends", () => {
    chained();

    let host: NftablesBackend;
    let guests: NftablesGuestBackend;
    let own: readonly string[] = [];
    let installed: Canonical<WorkloadPolicy> | undefined;

    function startHost(): void {
      host?.close();
      installed = undefined;
      host = new NftablesBackend({
        directory: join(lab.directory, "host"),
        compile: { hasGuests: true, logPerSecond: 0 },
        nft: inNetns(lab.netns("node"), ["nft"]),
        localAddresses: () => [...ADDRESSES.node, "10.244.1.1"],
        ownAddresses: () => own,
        ownHostCalls: () => guests.ownHostCalls,
      });
    }

    async function enforce(policy: Canonical<WorkloadPolicy>): Promise<void> {
      expect(await host.install(policy, installed)).toMatchObject({ ok: true });
      installed = policy;
    }

    async function route(...endpoints: readonly Name[]): Promise<void> {
      const caller = enforced([], [routeTo(...endpoints)]);
      const table = tableOf({ bridged1: caller, bridged2: "open", routed2: "open" });
      expect([...(await guests.install(table))]).toEqual([]);
    }

    const peerOn = (name: Name, port?: number) =>
      Peer.start(
        { name, netns: lab.netns(name), addresses: [] },
        port === undefined ? [] : (["tcp", "udp"] as const).map((protocol) => ({ protocol, port })),
      );
    const entriesOf = (sourcePort: number) =>
      lab.sh("node", `conntrack -L -p udp --sport ${sourcePort} 2>/dev/null`);
    const published = [
      ...callsTo("node", PORTS.published),
      ...callsTo("bridged1", PORTS.published),
    ];

    beforeAll(() => {
      guests = lab.backend({ ownAddresses: () => own });
      startHost();
    });

    afterAll(() => host?.close());

    it("follows an address that the host gets after its policy, and then finds no drift", async () => {
      await enforce(OPEN);
      await route("node");
      expect(await lab.nft("node", "list chains inet")).not.toContain("own_endpoint");
      own = ADDRESSES.node;
      for (const _ of [1, 2]) {
        const reports = [await host.repairDrift(OPEN), await guests.repairDrift()];
        expect(reports).toMatchObject([{ repaired: 0 }, { repaired: 0 }]);
      }
      await expectCalls(lab, published);
    });

    it("keeps checksums right where the receiver verifies them", async () => {
      const offload = (state: string) =>
        Promise.all([
          lab.sh("bridged1", `ethtool -K eth0 tx ${state}`),
          lab.sh("node", `ethtool -K bridged2 tx ${state}`),
          lab.sh("bridged2", `ethtool -K eth0 rx ${state}`),
        ]);
      await offload("off");
      onTestFinished(async () => void (await offload("on")));
      await expectCalls(lab, published);
    });

    it.each(["nft", "legacy"])("works with the rules of iptables-%s", async (kind) => {
      const tools = [`iptables-${kind} -t nat`, `ip6tables-${kind} -t nat`];
      const targets = [ADDRESSES.bridged2[0], `[${ADDRESSES.bridged2[1]}]`];
      const rules = tools.flatMap((tool, at) =>
        ["PREROUTING", "OUTPUT"].flatMap((chain) =>
          ["tcp", "udp"].flatMap((protocol) => {
            const rule = `${tool} -A ${chain} -m addrtype --dst-type LOCAL -p ${protocol} --dport`;
            return [
              `${rule} ${PORTS.published} -j DNAT --to '${targets[at]}:${INNER.published}'`,
              `${rule} ${PORTS.redirected} -j REDIRECT --to-ports ${INNER.redirected}`,
            ];
          }),
        ),
      );
      await lab.sh("node", "nft delete table inet engine", ...rules);
      onTestFinished(async () => {
        await lab.sh("node", ...tools.map((tool) => `${tool} -F`));
        await lab.nft("node", publishing("bridged2"));
      });
      await expectCalls(lab, [
        ...callsTo("node", ...ALL_PORTS),
        ...callsTo("bridged1", ...ALL_PORTS),
      ]);
    });

    it("reaches a container that is replaced at a new address, without any update", async () => {
      await stops.shift()?.();
      await lab.nft("node", publishing("routed2"));
      const stop = await serve(lab, "routed2", ADDRESSES.routed2, [INNER.published]);
      onTestFinished(async () => void (await stop()));
      await expectCalls(lab, published);
    });

    it("moves a UDP socket only when its own endpoint leaves", async () => {
      await using _container = await peerOn("routed2", INNER.published);
      await using _far = await peerOn("far", PORTS.published);
      await using caller = await peerOn("bridged1");
      const socket = {
        protocol: "udp",
        address: VIRTUAL[0],
        port: 80,
        sourcePort: 30_001,
      } as const;
      const answers = () => caller.spread(socket, 1, 1, ANSWER_MS);
      await route("node", "far");
      await route("far");
      expect(await answers()).toEqual({ far: 1 });
      await route("node");
      expect(await answers()).toEqual({ routed2: 1 });
      await route("node", "far");
      await route("node");
      expect(await entriesOf(socket.sourcePort)).toContain(`src=${ADDRESSES.routed2[0]}`);
      await route("far");
      expect(await answers()).toEqual({ far: 1 });
      await route("node");
    });

    it("stops a UDP socket on a mapped port when the host's rules stop allowing it", async () => {
      await using caller = await peerOn("bridged1");
      const socket = {
        protocol: "udp",
        address: VIRTUAL[0],
        port: 80,
        sourcePort: 30_002,
      } as const;
      await caller.try(socket, 100);
      await enforce(calling(...rulesFor(ALLOW, [PORTS.published])));
      expect(await entriesOf(socket.sourcePort)).toContain(`src=${ADDRESSES.routed2[0]}`);
      await enforce(calling(...rulesFor(ALLOW, [mapped(PORTS.published)])));
      await caller.try(socket, 100);
      expect(await entriesOf(socket.sourcePort)).toBe("");
    });

    it("ends a guest's connections by the endpoint's port", async () => {
      const { published, redirected } = PORTS;
      await stops.shift()?.();
      await using _container = await peerOn("routed2", INNER.published);
      await using _server = await peerOn("node", INNER.redirected);
      await using caller = await peerOn("bridged1");
      const ports = [published, mapped(published), redirected, mapped(redirected)];
      const echoes = (ms: number) => Promise.all(ports.map((port) => caller.echo(`${port}`, ms)));
      startHost();
      await enforce(OPEN);
      for (const port of ports)
        await caller.hold(`${port}`, { protocol: "tcp", address: VIRTUAL[0], port }, ANSWER_MS);
      await enforce(withOrdered(enforced([]), rulesFor(ALLOW, [published, redirected])));
      expect(await echoes(ANSWER_MS)).toEqual(ports.map(() => "open"));
      await enforce(
        withOrdered(enforced([]), rulesFor(ALLOW, [published, redirected].map(mapped))),
      );
      expect(await echoes(500)).not.toContain("open");
    });
  });

  it("loads in a user namespace, and reports a port that it then cannot reach", async () => {
    const backend = new NftablesBackend({
      directory: join(lab.directory, "unprivileged"),
      compile: {},
      nft: inNetns(lab.netns("node"), ["unshare", "--map-root-user", "--net", "nft"]),
      ownAddresses: () => ADDRESSES.node,
    });
    onTestFinished(() => backend.close());
    expect(await backend.install(calling())).toMatchObject({ ok: true });
    const rewriting = "table ip t { chain c { ip daddr set 127.0.0.1; }; }";
    const isRefused = await lab.sh("node", `unshare --map-root-user --net nft '${rewriting}'`).then(
      () => false,
      () => true,
    );
    expect([...backend.problems.values()].filter(Boolean)).toEqual(
      isRefused ? [expect.stringMatching(/lacks packet rewriting, so calls that pick this/)] : [],
    );
  });
});
