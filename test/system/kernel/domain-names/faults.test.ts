import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { expectCase, newAddressCase } from "../../../support/dns/answer-cases.ts";
import { DOMAINS, NameFleet } from "../../../support/dns/name-fleet.ts";
import {
  type NameNetwork,
  newAddress,
  newName,
  OTHER_SOFTWARE,
  PORTS,
  RESOLVERS,
} from "../../../support/dns/name-network.ts";
import { outageCases } from "../../../support/dns/outage-cases.ts";
import { whileChecking } from "../../../support/while-checking.ts";
import { kernelSuite } from "../kernel-suite.ts";

const FIREWALL = `table inet firewall {
  chain sent { type filter hook output priority -380; udp dport 53 accept; oif "lo" udp sport != 53 drop; }
}`;

kernelSuite("rules by domain name under faults", () => {
  let fleet: NameFleet;
  let network: NameNetwork;

  const expectFirstPackets = () => expectCase(network, network.paths(RESOLVERS), newAddressCase);
  const flush = () => network.lab.nft("node", `flush ruleset\n${OTHER_SOFTWARE}`);

  beforeAll(async () => {
    fleet = await NameFleet.open();
    network = fleet.network;
  });

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  outageCases(() => fleet);

  // A fast agent could pass the other tests by winning a race against the client.
  it("holds the answers on every path until the agent has seen them", {
    tags: "core",
  }, async () => {
    let unproven = network.paths(RESOLVERS);
    const pauseAndAsk = async () => {
      await network.awaitLearning([]);
      await fleet.signal("SIGSTOP");
      const outcomes = await Promise.all(
        unproven.map((path) => network.lookUpNew(path, { waitMs: 200 })),
      );
      await fleet.signal("SIGCONT");
      unproven = unproven.filter((_, at) => outcomes[at]?.answers !== 0);
      return unproven.map(({ title }) => title);
    };
    await eventually("each path holds an answer", pauseAndAsk, (titles) => titles.length === 0);
    await network.awaitLearning();
    await expectFirstPackets();
  });

  it("loses no query and no call in a restart, and adopts the known addresses", async () => {
    const known = await network.expectAnswers();
    // The agent looks the called names up again, so only the others stay adopted.
    const idle = await network.expectAnswers();
    const use = () =>
      Promise.all([
        ...network.paths().map((path) => network.expectAnswers([path])),
        network.expectOpen(known),
      ]);
    await whileChecking(use, async () => {
      await fleet.start();
      // To confirm a change, the agent must have looked up its bus.
      await fleet.allow([...DOMAINS, "exact.test"]);
    });
    expect((await fleet.learned(idle[0])).names).toMatchObject([{ adopted: true }]);
    await network.expectOpen(idle);
  });

  it("restores the known addresses after the ruleset is flushed", async () => {
    const known = await network.expectAnswers();
    await flush();
    await network.awaitLearning();
    await network.expectOpen(known);
    await network.expectClosed([newAddress(4), newAddress(6)]);
    await expectFirstPackets();
  });

  it("has clients replace the TCP connections whose start or middle it has missed", async () => {
    const paths = network.paths({ remote: RESOLVERS.remote, service: RESOLVERS.service });
    const kept = { transport: "kept" } as const;
    const expectOpening = async () => {
      await network.awaitLearning();
      for (const path of paths) {
        const { reached } = await network.lookUpNew(path, { ...kept, port: PORTS.allowed });
        expect(reached, path.title).toHaveLength(1);
      }
    };
    await network.expectAnswers(paths, kept);
    await fleet.start();
    await expectOpening();
    await fleet.signal("SIGSTOP");
    try {
      await network.lab.nft("node", "delete table inet ringwall_dns");
      await network.expectAnswers(paths, kept);
    } finally {
      await fleet.signal("SIGCONT");
    }
    await expectOpening();
  });

  it("is DEGRADED and leaves DNS alone while another firewall drops its commands", async () => {
    await fleet.signal("SIGTERM");
    await network.lab.nft("node", FIREWALL);
    await fleet.launch();
    for (const name of ["node", "routed1"])
      await fleet.awaitState(name, /DEGRADED.*names not learned.*firewall/s);
    await fleet.awaitState("bridged2", /SYNCED/);
    await network.expectClosed(await network.expectAnswers(network.paths(RESOLVERS)));
    const tables = () => network.lab.nft("node", "list tables");
    await eventually("the DNS table is gone", tables, (text) => !text.includes("ringwall_dns"));

    await network.lab.nft("node", "delete table inet firewall");
    for (const name of ["node", "routed1"]) await fleet.awaitState(name, /SYNCED/);
    await expectFirstPackets();
  });

  it("learns after a reboot without the control plane, starting with the exact names", async () => {
    const [name, cached, exact] = [newName(), [newAddress()], [newAddress(4), newAddress(6)]];
    const ask = () => network.peer("node").call("lookUp", { resolver: RESOLVERS.remote[0], name });
    await network.setNames({
      [name]: { addresses: cached },
      "exact.test": { addresses: exact },
      "bus.test": {},
    });
    await ask();
    await network.expectOpen(cached);
    await fleet.signal("SIGTERM");
    await flush();
    await network.lab.sh("node", `rm ${fleet.file("net-*/used-names")}`);
    await fleet.start();
    await network.awaitOpen(exact);
    await network.expectClosed(cached);
    await ask();
    await network.expectOpen(cached);
  });
});
