import { inNetns, Netlab } from "@ringwall/devenv";
import {
  CONNTRACK_STATUS,
  Conntrack,
  type ConntrackEntry,
  HANDSHAKE_SEEN,
  hasLabel,
  L4,
  LEFT_TO_GUEST,
} from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { Bindings } from "../../../packages/host/guest-tables/src/table/bindings.ts";
import { FormerConnections } from "../../../packages/host/guest-tables/src/table/former-connections.ts";
import {
  addEntries,
  type EntryRange,
  listEntries,
  runConntrack,
} from "../../support/kernel/conntrack-entries.ts";
import { CONNTRACK_FAULT, FaultyConntrack } from "../../support/kernel/deferred-work.ts";
import { Namespace } from "../../support/lab/namespace.ts";
import { kernelSuite } from "./kernel-suite.ts";

const [A, B, PEER, BYSTANDER] = ["10.9.0.1", "10.9.0.2", "10.9.1.1", "10.9.2.1"];
const ROUNDS = 100;

/** Runs `meanwhile` between the listing and the deletion. */
class RacingConntrack extends Conntrack {
  meanwhile: (listed: readonly ConntrackEntry[]) => Promise<unknown> = () => Promise.resolve();

  override async delete(entries: readonly ConntrackEntry[]): Promise<void> {
    await this.meanwhile(entries);
    await super.delete(entries);
  }
}

function holding(holder: string, ...addresses: readonly string[]): Bindings {
  // The cast is safe: `FormerConnections` reads only the holders.
  return new Map(addresses.map((address) => [address, { holder }])) as unknown as Bindings;
}

function heldBefore(conntrack: Conntrack, ...addresses: readonly string[]): FormerConnections {
  return new FormerConnections(conntrack, new Map(addresses.map((each) => [each, "former"])));
}

kernelSuite("conntrack over netlink", () => {
  let lab: Netlab;
  let host: Namespace;
  let netns: string;
  let conntrack: Conntrack;

  const insert = (entry: string) => runConntrack(netns, `-I -t 600 ${entry}`.split(" "));

  beforeAll(async () => {
    lab = await Netlab.open("ct");
    host = new Namespace(await lab.addHost("host", []));
    netns = host.host.netns;
    conntrack = new Conntrack(inNetns(netns, ["nft"]));
  });

  beforeEach(() => host.sh("nft flush ruleset; conntrack -F"));

  afterAll(() => lab?.[Symbol.asyncDispose]());

  describe.each([
    ["IPv4", A, PEER, "icmp --icmp-type 8"],
    ["IPv6", "fd00::1", "fd00:0:0:1::2", "icmpv6 --icmpv6-type 128"],
  ])("with %s", (family, source, destination, echo) => {
    const icmp = echo.split(" ")[0];
    const ports = { sourcePort: 40_000, destinationPort: 53 };
    const udp = "udp --sport 40000 --dport 53";

    it.each([
      ["TCP", "tcp --sport 1 --dport 2 --state ESTABLISHED", { protocol: 6, tcpState: 3 }],
      ["UDP", udp, { protocol: 17, original: ports, tcpState: 0, zone: 0 }],
      ["a zone", `${udp} --zone 700`, { zone: 700 }],
      ["a zone of the original direction", `${udp} --orig-zone 7`, { zone: 7 }],
      ["a zone of the reply direction", `${udp} --reply-zone 7`, { zone: 0 }],
      ["ICMP", `${echo} --${icmp}-code 0 --${icmp}-id 300`, { icmp: { id: 300, code: 0 } }],
      ["ESP", "50", { protocol: 50, original: { sourcePort: 0, destinationPort: 0 } }],
      ...(family === "IPv4"
        ? [["GRE", "gre --srckey 5 --dstkey 6", { protocol: 47 }] as [string, string, object]]
        : []),
    ])("lists and deletes an entry of %s", async (_, traffic, expected) => {
      await insert(`-s ${source} -d ${destination} -p ${traffic}`);
      const entries = await conntrack.list();
      expect(entries).toMatchObject([expected]);
      expect(entries).toMatchObject([
        { original: { source, destination }, reply: { source: destination, destination: source } },
      ]);
      expect(await conntrack.list({ protocol: entries[0]?.protocol ?? 0 })).toEqual(entries);
      expect(await conntrack.list({ protocol: 132 })).toEqual([]);
      await conntrack.delete(entries.map((entry) => ({ ...entry, id: (entry.id ^ 1) >>> 0 })));
      expect(await listEntries(netns)).toHaveLength(1);
      await conntrack.delete([...entries, ...entries]);
      expect(await listEntries(netns)).toEqual([]);
    });
  });

  it("filters by status", async () => {
    await addEntries(
      netns,
      { from: A, to: PEER, count: 3 },
      { from: A, to: PEER, count: 2, protocol: "udp" },
    );
    const answered = await conntrack.list({ status: CONNTRACK_STATUS.seenReply });
    expect(answered.map(({ protocol }) => protocol)).toEqual([L4.tcp, L4.tcp, L4.tcp]);
  });

  it("reads the labels that rules have set", async () => {
    await host.nft(
      `table inet t { chain c { type filter hook output priority 0; ${HANDSHAKE_SEEN.set}; }; }`,
    );
    await host.run("ping", "-c", "1", "127.0.0.1");
    const labels = (await conntrack.list()).map((entry) =>
      [HANDSHAKE_SEEN, LEFT_TO_GUEST].map((label) => hasLabel(entry, label)),
    );
    expect(labels).toEqual([[true, false]]);
  });

  it("rejects with backend-unavailable if it cannot open its socket", async () => {
    const missing = new Conntrack(inNetns(`${netns}-missing`, ["nft"]));
    await expect(missing.list()).rejects.toMatchObject({ code: "backend-unavailable" });
  });

  describe("an address that gets a new holder", () => {
    const established = { from: PEER, to: A, count: 20 };
    const flows = (count: number): EntryRange => ({ from: A, to: PEER, count, protocol: "udp" });
    let racing: RacingConntrack;

    beforeEach(async () => {
      racing = new RacingConntrack(inNetns(netns, ["nft"]));
      await addEntries(netns, { from: BYSTANDER, to: PEER, count: 1 });
    });

    async function handOver(address: string): Promise<void> {
      const former = heldBefore(racing, address);
      await former.update(holding("next", address));
      expect(former.problem).toBe("");
    }

    const expectOnlyBystander = async () =>
      expect(await listEntries(netns)).toEqual([expect.stringContaining(BYSTANDER)]);

    // The entries that would expire within a second vanish after the listing, in every round.
    it.each([
      ["nothing else happens", 0, 0],
      ["it has made 100 UDP flows a second for 31 s", 3000, 100],
      ["it makes 1,000 UDP flows a second with a timeout of 2 s", 2000, 1000],
    ])("keeps no entry if %s", { timeout: 600_000 }, async (_, live, expiring) => {
      racing.meanwhile = (listed) =>
        conntrack.delete(listed.filter(({ protocol }) => protocol === L4.udp).slice(0, expiring));
      for (let round = 0; round < ROUNDS; round += 1) {
        await addEntries(netns, established, flows(live));
        await handOver(A);
        await expectOnlyBystander();
      }
    });

    it("keeps no entry if it shares 500 with another such address", {
      timeout: 600_000,
    }, async () => {
      for (let round = 0; round < ROUNDS; round += 1) {
        await addEntries(netns, established, { from: A, to: B, count: 500 });
        await Promise.all([handOver(A), handOver(B)]);
        await expectOnlyBystander();
      }
    });

    it("keeps no entry if some expire after the listing", async () => {
      await addEntries(netns, established, { ...flows(1000), timeoutS: 2 });
      racing.meanwhile = () =>
        eventually("the flows expire", async () => (await listEntries(netns)).length === 21);
      await handOver(A);
      await expectOnlyBystander();
    });

    it("is cleared before its next holder's table, or else reported", async () => {
      await addEntries(netns, established);
      const faulty = new FaultyConntrack(netns);
      faulty.isBroken = true;
      const former = heldBefore(faulty, A, B);
      await former.update(holding("next", B));
      expect(former.problem).toMatch(new RegExp(`^${B} .*${CONNTRACK_FAULT}`));
      faulty.isBroken = false;
      await former.prepare(holding("next", A, B));
      expect(former.pending).toBeUndefined();
      await expectOnlyBystander();
    });
  });
});
