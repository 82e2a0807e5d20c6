import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { expectCase, newAddressCase } from "../../../support/dns/answer-cases.ts";
import { DOMAINS, NameFleet, TRUST_ALL } from "../../../support/dns/name-fleet.ts";
import {
  CLIENTS,
  type NameNetwork,
  newAddress,
  newName,
  PORTS,
  SILENCE_MS,
} from "../../../support/dns/name-network.ts";
import { whileChecking } from "../../../support/while-checking.ts";
import { kernelSuite } from "../kernel-suite.ts";

kernelSuite("rules by domain name while policies change", () => {
  let fleet: NameFleet;
  let network: NameNetwork;

  /** Returns the rules and the bound queues that could see a DNS packet. */
  const inDnsPath = () =>
    network.lab.sh(
      "node",
      "nft list ruleset | grep -E 'ringwall_dns|learn_names|name[46]_' || true",
      "cat /proc/net/netfilter/nfnetlink_queue /proc/net/netfilter/nfnetlink_log 2>/dev/null || true",
    );
  const expectFirstPackets = () => expectCase(network, network.paths(), newAddressCase);

  beforeAll(async () => {
    fleet = await NameFleet.open([]);
    network = fleet.network;
  });

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  it("has nothing in the DNS path without such a rule", async () => {
    await network.expectClosed(await network.expectAnswers());
    expect(await inDnsPath()).toBe("");
  });

  it("learns as soon as the first rule is confirmed", async () => {
    await fleet.allow(DOMAINS);
    await expectFirstPackets();
    expect(await inDnsPath()).toContain("ringwall_dns");
  });

  it("opens earlier answers for a new rule, and closes them when it is removed", async () => {
    const kept = await network.expectAnswers();
    const cached = await network.expectAnswers(network.paths(), { name: newName("later.test") });
    await network.expectClosed(cached);
    await fleet.allow([...DOMAINS, "*.later.test"]);
    await network.expectOpen([...kept, ...cached]);
    await fleet.allow(DOMAINS);
    await network.expectClosed(cached);
    await network.expectOpen(kept);
  });

  it("resolves the exact name of a new rule, and opens no name below it", async () => {
    const addresses = [newAddress(4), newAddress(6)];
    await network.setNames({ "exact.test": { addresses } });
    await fleet.allow([...DOMAINS, "exact.test"]);
    await network.awaitOpen(addresses);
    await network.expectClosed(
      await network.expectAnswers(network.paths(), { name: newName("exact.test") }),
    );
  });

  it("passes every first packet while rules and guests come and go", async () => {
    await whileChecking(expectFirstPackets, async () => {
      for (const [at, addresses] of [["10.244.1.99"], undefined].entries()) {
        await fleet.listGuests(addresses && { routed2: addresses });
        await fleet.awaitState("routed2", addresses ? /10\.244\.1\.99/ : /10\.244\.0\.12/);
        await fleet.allow([...DOMAINS, `*.round${at}.test`]);
        await fleet.allow(DOMAINS);
      }
    });
  });

  it("lets an admin deny override a learned address", async () => {
    const [denied = "", ...others] = await network.expectAnswers();
    await fleet.apply(
      `kind: Ruleset
name: guardrail
tier: admin
scope: names=yes
outbound: [{ action: deny, peers: [{ cidr: ${denied}/32 }], entries: [{ protocol: any }] }]
`,
      "--wait=90",
    );
    await network.expectClosed([denied]);
    await network.expectOpen(others);
  });

  it.each(["routed1", "node"] as const)(
    "lets a quarantine of %s cut learned addresses",
    async (name) => {
      const known = await network.expectAnswers();
      const talk = (waitMs?: number) =>
        network.peer(name).call("talk", known[0] ?? "", PORTS.allowed, waitMs);
      expect(await talk()).toBe(true);
      await fleet.ringwall(`quarantine ${name} --cut-infrastructure --wait=90`);
      await network.expectClosed(known, name === "node" ? CLIENTS : [name]);
      expect(await talk(SILENCE_MS)).toBe(false);
      await fleet.ringwall(`quarantine ${name} --release --wait=90`);
      await network.expectOpen(known);
      await expectFirstPackets();
    },
  );

  it("quarantines a guest whose domains do not fit, and opens them once there is room", async () => {
    const ruleset = (name: string, scope: string, lists: string[][]) => {
      const outbound = lists.map((domains) => ({
        peers: domains.map((domain) => ({ domain })),
        entries: [{ protocol: "any" }],
      }));
      return fleet.apply(JSON.stringify({ kind: "Ruleset", name, scope, outbound }), "--wait=90");
    };
    // With the fleet's own pattern, these make 1,024.
    const filling = Array.from({ length: 31 }, (_, rule) =>
      Array.from({ length: 33 }, (_, at) => `*.n${at}.r${rule}.test`),
    );
    await ruleset("filling", "dns=server", filling);
    await ruleset("excess", "dns=client", [["*.excess.test"]]);
    await fleet.awaitState("routed1", /DEGRADED[\s\S]*1025\s+domains/);
    for (const name of ["node", "routed2", "bridged2"]) await fleet.awaitState(name, /SYNCED/);
    const known = await network.expectAnswers();
    const waiting = await network.expectAnswers(network.paths(), { name: newName("excess.test") });
    await network.expectOpen(known);
    await network.expectClosed(waiting);

    await fleet.ringwall("quarantine routed1 --wait=90");
    await network.expectClosed(known, ["routed1"]);
    await fleet.ringwall("quarantine routed1 --release --wait=90");

    await fleet.ringwall("delete ruleset filling --wait=90");
    await fleet.awaitState("routed1", /SYNCED/);
    await network.expectOpen(waiting, ["routed1", "bridged1"]);
    await fleet.ringwall("delete ruleset excess --wait=90");
  });

  it("drops nothing in simulation, and keeps what it learned there", async () => {
    await fleet.ringwall("mode lab=yes simulation --expect 5 --wait=90");
    const [known, unknown] = [await network.expectAnswers(), [newAddress(4), newAddress(6)]];
    await network.expectOpen([...known, ...unknown]);
    await fleet.ringwall("mode lab=yes enforced --expect 5 --expect-closed 3 --wait=90");
    await network.expectOpen(known);
    await network.expectClosed(unknown);
  });

  it("leaves the DNS path when the last rule is removed", async () => {
    const known = await network.expectAnswers();
    await fleet.allow([]);
    await network.expectClosed(known);
    await eventually("the path is empty", inDnsPath, (found) => found === "");
    await network.expectClosed(await network.expectAnswers());
  });

  it("opens nothing with --dns-observe, until a rule allows what it has seen", async () => {
    await fleet.launch([...TRUST_ALL, "--dns-observe", "yes"]);
    const isObserving = async () => {
      const { addresses } = await network.lookUpNew(network.paths().at(-1) ?? expect.fail(), {
        waitMs: 1000,
      });
      return (await fleet.learned().catch(() => undefined))?.names.some(
        ({ address }) => address === addresses[0],
      );
    };
    await eventually("a guest's answer is observed", isObserving);
    const seen = await network.expectAnswers();
    await network.expectClosed(seen);
    await fleet.allow(DOMAINS);
    await network.expectOpen(seen);
  });
});
