import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  MAX_ADDRESSES_PER_PATTERN,
  MAX_RECORDS,
} from "../../../../packages/host/domain-names/src/limits.ts";
import { expectCase, newAddressCase } from "../../../support/dns/answer-cases.ts";
import { DOMAINS, NameFleet, TRUST_ALL } from "../../../support/dns/name-fleet.ts";
import {
  CLIENTS,
  type NameNetwork,
  newAddress,
  newName,
  PORTS,
  RESOLVERS,
} from "../../../support/dns/name-network.ts";
import type { ZoneEntry } from "../../../support/dns/zone.ts";
import { whileChecking } from "../../../support/while-checking.ts";
import { kernelSuite } from "../kernel-suite.ts";

const [resolver] = RESOLVERS.remote;

kernelSuite("the lifetime and the bounds of learned addresses", () => {
  let fleet: NameFleet;
  let network: NameNetwork;

  async function learn(name: string, addresses: readonly string[], ttl = 3600): Promise<void> {
    await network.setNames({ [name]: { addresses, ttl } });
    const request = { resolver, name, types: ["A", "AAAA"] as const };
    expect((await network.peer("routed1").call("lookUp", request)).addresses).toEqual(addresses);
  }

  const talk = (address: string, waitMs?: number) =>
    Promise.all(
      CLIENTS.map((name) => network.peer(name).call("talk", address, PORTS.allowed, waitMs)),
    );
  const inSets = async (table: string) =>
    (await network.lab.sh("node", `nft list table inet ${table}`))
      .match(/set name[46]_[^}]*/g)
      ?.join() ?? "";

  beforeAll(async () => {
    fleet = await NameFleet.open();
    network = fleet.network;
  });

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  it("keeps an address for an application that outlasts the TTL", async () => {
    const addresses = [newAddress(4), newAddress(6)];
    await learn(newName(), addresses, 1);
    // The TTL must pass, and then a round of expiry.
    await sleep(2500);
    await network.expectOpen(addresses);
  });

  it("expires each address of a name on its own, but no open connection", async () => {
    await fleet.start([...TRUST_ALL, "--dns-grace", "2s"]);
    const [name, lasting] = [newName(), [newAddress(4), newAddress(6)]];
    const brief = [newAddress(4), newAddress(6)] as const;
    await learn(name, lasting);
    await whileChecking(
      () => learn(name, brief, 1),
      async () => {
        await network.awaitOpen(brief);
        expect(await talk(brief[0])).not.toContain(false);
      },
    );
    // A name that is still called would be looked up again.
    await network.setNames({ [name]: { addresses: lasting } });
    for (const table of ["ringwall", "ringwall_guests"]) {
      const isGone = (text: string) => brief.every((address) => !text.includes(`${address} `));
      await eventually("the addresses expire", () => inSets(table), isGone);
    }
    await network.expectClosed(brief);
    await network.expectOpen(lasting);
    expect(await talk(brief[0])).not.toContain(false);
  });

  it("ends the connections to a domain that leaves the rule, but none to an address that has aged out", async () => {
    await fleet.start([...TRUST_ALL, "--dns-grace", "2s"]);
    await fleet.allow([...DOMAINS, "*.leaving.test", "*.later.test"]);
    const [name, aged, left] = [newName(), newAddress(), newAddress()];
    await learn(newName("leaving.test"), [left]);
    await whileChecking(
      () => learn(name, [aged], 1),
      async () => {
        await network.awaitOpen([aged, left]);
        for (const address of [aged, left]) expect(await talk(address)).not.toContain(false);
      },
    );
    await network.setNames({ [name]: { addresses: [newAddress()] } });
    for (const table of ["ringwall", "ringwall_guests"])
      await eventually(
        "it expires",
        () => inSets(table),
        (text) => !text.includes(`${aged} `),
      );
    await fleet.allow([...DOMAINS, "*.later.test"]);
    expect(await talk(left, 500)).not.toContain(true);
    expect(await talk(aged)).not.toContain(false);
    // A new agent knows no names.
    await fleet.start();
    await fleet.allow(DOMAINS);
    expect(await talk(aged)).not.toContain(false);
  });

  it("evicts the oldest of thousands of rotating addresses, but no open connection", async () => {
    const [name, oldest] = [newName(), newAddress()];
    await learn(name, [oldest]);
    expect(await talk(oldest)).not.toContain(false);
    for (let count = 0; count < MAX_ADDRESSES_PER_PATTERN + 1000; count += 200) {
      const addresses = Array.from({ length: 200 }, () => newAddress());
      await learn(name, addresses);
      await network.expectOpen(addresses.slice(-2));
    }
    await network.expectClosed([oldest]);
    expect(await talk(oldest)).not.toContain(false);
    for (const table of ["ringwall", "ringwall_guests"])
      expect(new Set((await inSets(table)).match(/\S+ expires/g)).size).toBeLessThanOrEqual(
        MAX_ADDRESSES_PER_PATTERN,
      );
    expect((await fleet.learned(oldest)).counts.evictions).toBeGreaterThan(1000);
  });

  it("bounds the records of endless names for one address", async () => {
    const [known, addresses] = [await network.expectAnswers(), [newAddress()]];
    const zone: Record<string, ZoneEntry> = {};
    // Each answer has a chain of 16 names.
    const requests = Array.from({ length: MAX_RECORDS / 16 + 100 }, () => {
      const chain = Array.from({ length: 16 }, () => newName());
      for (const [at, name] of chain.entries()) {
        const cname = chain[at + 1];
        zone[name] = cname === undefined ? { addresses } : { cname };
      }
      return { resolver, name: chain[0] ?? "", ednsBytes: 1400 };
    });
    await network.peer("far").call("setNames", zone);
    const outcomes = await network.peer("routed1").call("lookUpEach", requests);
    expect(outcomes.filter(({ answers }) => answers !== 1)).toEqual([]);
    expect((await fleet.learned(newAddress())).counts.records).toBeLessThanOrEqual(MAX_RECORDS);
    await network.expectOpen([...known, ...addresses]);
    await expectCase(network, network.paths(), newAddressCase);
  });
});
