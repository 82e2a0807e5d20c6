import { rm } from "node:fs/promises";
import { inNetns } from "@ringwall/devenv";
import { NetworkReader, netnsOf } from "@ringwall/host-network";
import { fullScript, type Table } from "@ringwall/nftables";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { GUEST_FLOW_LAYOUT } from "../../../packages/host/flow-recorder/src/guests/guest-layout.ts";
import { buildTable } from "../../../packages/host/flow-recorder/src/tables/recording-layout.ts";
import { compileTable } from "../../../packages/host/guest-tables/src/table/compile-table.ts";
import { hostOptions } from "../../../packages/host/guest-tables/src/table/host-options.ts";
import {
  loadReleased,
  OLD_COMMIT,
  unpackRelease,
} from "../../release/compatibility/released-agent/unpack-release.ts";
import {
  ADDRESSES,
  GUESTS,
  GuestLab,
  guestBody,
  type Name,
  NETWORKS,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import { allowingOnly } from "../../support/kernel/node-tables.ts";
import {
  type Link,
  type OpenConnection,
  OpenConnections,
} from "../../support/kernel/open-connections.ts";
import { EVERYBODY } from "../../support/kernel/ordered-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NAMES = ["node", "far", ...GUESTS] as const;
const OPEN = allowingOnly(["in", 80, EVERYBODY], ["out", 80, EVERYBODY]);
const CLOSED = allowingOnly();
const FLOWS = buildTable(GUEST_FLOW_LAYOUT, [], NETWORKS);
/** The first rules of the three postrouting chains. */
const FIRST_RULES = ["inbound 1", "outbound 1", "postrouting 1"];

const allGuests = (policy = OPEN) =>
  tableOf(Object.fromEntries(GUESTS.map((name) => [name, policy])));
const between = (one: Name, other: Name): Link[] => [
  { from: one, to: other, only: "tcp" },
  { from: other, to: one, only: "tcp" },
];
const FORWARDED = [
  ...between("routed1", "routed2"),
  ...between("bridged1", "bridged2"),
  ...between("routed1", "bridged2"),
  ...between("routed2", "far"),
  ...between("bridged2", "far"),
];

/** Puts a counter of TCP packets before each rule, except those of the other hooks. */
function withCounters(table: Table): Table {
  const chains = table.chains.map((chain) => {
    if (/hook (prerouting|output)/.test(chain.hook) || chain.name === "reverse_path") return chain;
    const count = (at: number) => `meta l4proto 6 counter comment "met ${chain.name} ${at + 1}"`;
    return { ...chain, rules: chain.rules.flatMap((rule, at) => [count(at), rule]) };
  });
  return { ...table, chains };
}

kernelSuite("established TCP connections of guests", () => {
  let lab: GuestLab;
  let links: OpenConnections;
  const readHostFile = (path: string) => lab.sh("node", `cat ${path}`).catch(() => undefined);

  beforeAll(async () => {
    lab = await GuestLab.open(`ge${process.pid}`);
    for (const name of NAMES) await lab.nft(name, "delete table inet observer");
    await lab.sh("node", `ip route replace default via ${ADDRESSES.far[0]}`);
    links = await OpenConnections.start(lab, NAMES);
  });

  afterEach(async () => {
    await lab.nft("node", "flush ruleset");
    await links.close();
    await lab.sh("node", "conntrack -F");
  });

  afterAll(async () => {
    links?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  /** Sends data both ways, and returns the chain and position of each rule that a packet met. */
  async function rulesMet(
    open: readonly OpenConnection[],
    source = allGuests(),
  ): Promise<string[]> {
    const network = await new NetworkReader({
      netns: netnsOf(inNetns(lab.netns("node"), [])),
    }).read();
    const compiled = compileTable(source, hostOptions(source, network));
    if (!compiled.ok) throw new Error("a body was refused");
    for (const table of [compiled.table, FLOWS])
      await lab.nft("node", fullScript(withCounters(table)));
    expect(await links.unexpected(open)).toEqual([]);
    const met = (await lab.nft("node", "list ruleset")).matchAll(/packets [1-9].*"met (.*)"/g);
    return Array.from(met, ([, rule = ""]) => rule).sort();
  }

  it.each([4, 100])("meet one rule in each postrouting chain, among %i guests", async (count) => {
    const bindings = new Map(allGuests().bindings);
    for (let at = GUESTS.length; at < count; at++) {
      const rules = guestBody(allowingOnly(["in", 1000 + at, EVERYBODY]));
      bindings.set(`10.244.0.${100 + at}`, { workload: `other-${at}`, rules });
    }
    const source = { ...allGuests(), bindings };
    await lab.backend().install(source);
    expect(await rulesMet(await links.open(...FORWARDED), source)).toEqual(FIRST_RULES);
  });

  it("meet one rule in each postrouting chain through an overlay", async () => {
    for (const [here, there, behind] of [
      ["node", "far", "10.244.8.0/24"],
      ["far", "node", "10.244.0.0/24"],
    ] as const) {
      await lab.sh(
        here,
        `ip link add vx0 up type vxlan id 1 remote ${ADDRESSES[there][0]} dstport 4789 dev eth0`,
        `ip route add ${behind} via ${ADDRESSES[there][0]} dev vx0 onlink`,
      );
      onTestFinished(async () => void (await lab.sh(here, "ip link del vx0")));
    }
    await lab.sh("far", "ip addr add 10.244.8.5/32 dev vx0");
    await lab.backend().install(allGuests());
    const open = await links.open({
      from: "routed1",
      to: "far",
      dial: ["10.244.8.5"],
      only: "tcp",
    });
    expect(await rulesMet(open)).toEqual(FIRST_RULES);
  });

  it("meet one rule in each chain if the host is one end", async () => {
    await lab.backend().install(allGuests());
    const open = await links.open(...between("node", "routed1"), ...between("node", "far"));
    expect(await rulesMet(open)).toEqual([...FIRST_RULES, "input 1", "to_host 1"].sort());
  });

  it.each([
    ["had no binding", {}],
    ["were open without a policy", { routed2: "open", bridged2: "open" }],
  ] as const)("are evaluated when guests that %s get rules", async (_, waiting) => {
    // A route through a guest must not make its link count as one to other hosts.
    await lab.sh(
      "node",
      `ip route replace 10.7.0.0/24 via ${ADDRESSES.routed2[0]}`,
      `ip route replace 10.7.1.0/24 via ${ADDRESSES.bridged2[0]}`,
    );
    const backend = lab.backend();
    const bound = { routed1: OPEN, bridged1: OPEN };
    await backend.install(tableOf({ ...bound, ...waiting }, false));
    const open = await links.open(...FORWARDED);
    expect(await links.unexpected(open)).toEqual([]);
    await backend.install(allGuests());
    expect(await links.unexpected(open)).toEqual([]);
    await backend.install(tableOf({ ...bound, routed2: CLOSED, bridged2: CLOSED }));
    expect(await links.unexpected([], open, ["from"])).toEqual([]);
  });

  it("leave no way for a SYN to skip the rules of a remote address's next holder", {
    tags: "core",
  }, async () => {
    const [caller, callee] = [ADDRESSES.routed1[0], ADDRESSES.far[0]];
    const [backend, table] = [lab.backend(), allGuests()];
    await backend.install(table);
    await links.open({
      from: "routed1",
      to: "far",
      sourcePort: 20_000,
      dial: [callee],
      only: "tcp",
    });
    const next = { workload: "next", rules: guestBody(CLOSED) };
    await backend.install({ ...table, bindings: new Map(table.bindings).set(callee, next) });
    // The node sends in the guest's place, where the port is still in use.
    await lab.send([{ from: "node", line: `${caller} 20000 ${callee} 80 tcp` }], []);
    const denied = await lab.nft("node", "list chain inet ringwall_guests denied_inbound_enforced");
    expect(denied).toMatch(/packets [1-9]/);
  });

  it("still pass the reverse-path check", async () => {
    await lab.backend().install(allGuests());
    const open = await links.open({ from: "routed1", to: "far", only: "tcp" });
    const routeTo = async (device: Name) => {
      await lab.sh(
        "node",
        ...ADDRESSES.routed1.map((each) => `ip route replace ${each} dev ${device}`),
      );
    };
    await routeTo("routed2");
    onTestFinished(() => routeTo("routed1"));
    expect(await links.unexpected([], open, ["from"])).toEqual([]);
  });

  it("survive the upgrade from the table of release 0.3.2, and a stricter policy that keeps them", async () => {
    const release = await unpackRelease(OLD_COMMIT);
    onTestFinished(() => rm(release, { recursive: true, force: true }));
    const { NftablesGuestBackend } = loadReleased(
      release,
      "agent/src/guests/table/nftables-guest-backend.ts",
    );
    const nft = inNetns(lab.netns("node"), ["nft"]);
    const released = new NftablesGuestBackend({ directory: lab.directory, nft, readHostFile });
    expect(await released.install(allGuests()).finally(() => released.close())).toEqual(new Map());
    const open = await links.open(...FORWARDED);
    await lab.backend({ cutEstablished: false }).install(allGuests(CLOSED));
    for (const round of ["settling", "settled"])
      expect(await links.unexpected(open), round).toEqual([]);
  });
});
