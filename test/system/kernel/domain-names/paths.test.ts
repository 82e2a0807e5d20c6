import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ALL_ANSWERS, expectCase, newAddressCase } from "../../../support/dns/answer-cases.ts";
import { NameFleet } from "../../../support/dns/name-fleet.ts";
import {
  CLIENTS,
  type NameNetwork,
  newAddress,
  newName,
  PORTS,
  RESOLVERS,
  SILENCE_MS,
  UNTRUSTED,
} from "../../../support/dns/name-network.ts";
import { ADDRESSES, GUESTS } from "../../../support/kernel/guest-lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

kernelSuite("rules by domain name on every path to a resolver", () => {
  let fleet: NameFleet;
  let network: NameNetwork;

  beforeAll(async () => {
    fleet = await NameFleet.open();
    network = fleet.network;
  });

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  describe.each(["off", "on"])("with offload %s", (state) => {
    beforeAll(async () => {
      const set = (link: string) =>
        `ethtool -K ${link} rx ${state} tx ${state} tso ${state} gso ${state}`;
      for (const name of ["far", ...GUESTS] as const) await network.lab.sh(name, set("eth0"));
      await network.lab.sh("node", ...["eth0", ...GUESTS].map(set), `ethtool -K cni0 tx ${state}`);
    });

    for (const [title, write] of Object.entries(ALL_ANSWERS)) {
      const isCore =
        state === "on" && /first packet to a new address$|fallback to TCP$/.test(title);
      it(title, { tags: isCore ? "core" : [] }, () =>
        expectCase(network, network.paths(RESOLVERS), write),
      );
    }

    for (const rounds of [10, 150]) {
      it(`passes ${rounds} first packets in a row`, {
        tags: state === "on" && rounds === 10 ? "core" : [],
      }, async () => {
        const paths = Array.from({ length: rounds }, () => network.paths(RESOLVERS)).flat();
        await expectCase(network, paths, newAddressCase);
      });
    }
  });

  it("opens all addresses of a large answer for the host and its guests, on the rule's port only", {
    tags: "core",
  }, async () => {
    const [name, addresses] = [newName(), Array.from({ length: 200 }, () => newAddress())];
    await network.setNames({ [name]: { addresses } });
    await network.expectClosed(addresses.slice(0, 5));
    await network.peer("routed1").call("lookUp", { resolver: RESOLVERS.remote[0], name });
    await network.expectOpen(addresses);
    expect(await network.reached(addresses.slice(0, 5), CLIENTS, PORTS.other)).toEqual([]);
  });

  it("opens nothing for the domain of a wildcard itself", { tags: "core" }, async () => {
    await network.expectClosed(
      await network.expectAnswers(network.paths(), { name: "allowed.test" }),
    );
  });

  describe.each(["udp", "tcp"] as const)("over %s", (transport) => {
    it("delivers an untrusted resolver's answers, and opens nothing", {
      tags: "core",
    }, async () => {
      const paths = network.paths({ untrusted: UNTRUSTED });
      await network.expectClosed(await network.expectAnswers(paths, { transport }));
    });

    it("shows the resolver the real client", async () => {
      const paths = network.paths({ service: RESOLVERS.service }, ["routed1", "bridged1"]);
      await network.peer("bridged2").call("takeClients");
      await network.expectAnswers(paths, { transport });
      const seen = await network.peer("bridged2").call("takeClients");
      expect(seen).toEqual([...ADDRESSES.routed1, ...ADDRESSES.bridged1]);
    });

    it("gives no DNS to a guest whose policy has no rule for it", {
      tags: transport === "udp" ? "core" : [],
    }, async () => {
      const asking = network.paths(RESOLVERS, ["routed2"]).map(async (path) => {
        const { answers } = await network.lookUpNew(path, { transport, waitMs: SILENCE_MS });
        expect(answers, path.title).toBe(0);
      });
      await Promise.all(asking);
      await network.expectOpen(await network.expectAnswers(), ["routed2"]);
    });
  });

  it.each(CLIENTS)("follows the search list of %s, but not its hosts file", async (name) => {
    const [listed, given] = [newAddress(), newAddress()];
    await network.setNames({ [`${name}.allowed.test`]: { addresses: [given] } });
    const wrapper = await fleet.withEtc(name, {
      "resolv.conf": `nameserver ${RESOLVERS.service[0]}\nsearch other.test allowed.test`,
      "nsswitch.conf": "hosts: files dns",
      hosts: `${listed} listed.allowed.test`,
    });
    using client = fleet.startPeer(network.lab.netns(name), wrapper);
    const found = await client.call("lookUp", { resolver: "system", name, port: PORTS.allowed });
    expect(found.reached).toEqual([given]);
    const edited = await client.call("lookUp", { resolver: "system", name: "listed.allowed.test" });
    expect(edited.addresses).toEqual([listed]);
    await network.expectClosed([listed]);
  });
});
