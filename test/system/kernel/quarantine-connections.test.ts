import { join } from "node:path";
import {
  NftablesBackend,
  type NftablesBackendOptions,
  parseAlwaysAccept,
  parseAlwaysSend,
} from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { bodyRules, type Canonical, canonical, withRules } from "@ringwall/rendered";
import { EnforcementMode, ProblemKind, type WorkloadPolicy } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import {
  CONNTRACK_FAULT,
  FaultyConntrack,
  retryDeferred,
} from "../../support/kernel/deferred-work.ts";
import {
  ADDRESSES,
  GUESTS,
  GuestLab,
  type GuestRules,
  type Name,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import { type Link, OpenConnections } from "../../support/kernel/open-connections.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { denying, quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NAMES = ["node", "far", ...GUESTS] as const;
const ALLOW_ALL = ["in", "ordinary", "allow", "any", EVERYBODY] as const;
const OPEN = withOrdered(enforced([]), [ALLOW_ALL]);
/** Allows only calls to port 123 inbound, and everything but port 80 outbound. */
const TIGHT = withOrdered(enforced([]), [
  ["in", "ordinary", "allow", "tcp/123", EVERYBODY],
  ["out", "admin", "deny", "tcp/80", EVERYBODY],
  ["out", "admin", "deny", "udp/80", EVERYBODY],
]);
const NO_DRIFT = { repaired: 0, detail: "" };
/** The test processes run as root, so they count as the agent only if its uid is 0. */
const AGENT = { uid: 990, ports: [4222] };
const COMPILE = {
  alwaysAccept: parseAlwaysAccept("tcp/22,tcp/2222"),
  alwaysSend: parseAlwaysSend("udp/53,tcp/53,udp/123"),
  agent: AGENT,
  logPerSecond: 0,
};

/** Virtual addresses that lead to `far`, as those of a route or a Service do. */
const VIRTUAL = ["10.1.0.200", "fd01::200"];
const perFamily = (rule: (family: string, at: number) => string) =>
  ["ip", "ip6"].map(rule).join("; ");
const TRANSLATE = perFamily((family, at) => {
  const published = at === 0 ? ADDRESSES.bridged1[0] : `[${ADDRESSES.bridged1[1]}]`;
  return `${family} daddr ${VIRTUAL[at]} dnat ${family} to ${ADDRESSES.far[at]}
    ${family} daddr ${ADDRESSES.node[at]} meta l4proto { 6, 17 } th dport { 8080, 2222 } dnat ${family} to ${published}:80`;
});
/** Publishes and masquerades `bridged1`, as Docker does. */
const NAT = `table inet nat {
  chain pre { type nat hook prerouting priority -100; ${TRANSLATE}; }
  chain out { type nat hook output priority -100; ${TRANSLATE}; }
  chain post {
    type nat hook postrouting priority 100
    ${perFamily((family, at) => `${family} saddr ${ADDRESSES.bridged1[at]} ${family} daddr ${ADDRESSES.far[at]} masquerade`)}
  }
}`;
const PUBLISHED: Link = { from: "far", to: "bridged1", dial: ADDRESSES.node, port: 8080 };

/** Sends an echo request that always has the same identifier, and prints whether it was answered. */
const PING = `use Socket; socket(S, AF_INET, SOCK_RAW, 1) or die $!;
  send(S, pack("CCnnn", 8, 0, 0xf7fe, 1, 0), 0, pack_sockaddr_in(0, inet_aton($ARGV[0])));
  vec($ready, fileno(S), 1) = 1; print scalar select($ready, undef, undef, $ARGV[1])`;

const bothWays = (a: Name, b: Name): Link[] => [
  { from: a, to: b },
  { from: b, to: a },
];

kernelSuite("open connections under a quarantine", () => {
  let lab: GuestLab;
  let links: OpenConnections;
  let host: NftablesBackend;
  let guests: ReturnType<GuestLab["backend"]>;
  let installed: Canonical<WorkloadPolicy> | undefined;
  let warnings: string[];
  const warn = (message: string) => warnings.push(message);

  function startAgent(options: Partial<NftablesBackendOptions> = {}): void {
    host?.close();
    installed = undefined;
    host = new NftablesBackend({
      directory: lab.directory,
      compile: COMPILE,
      nft: inNetns(lab.netns("node"), ["nft"]),
      localAddresses: () => ADDRESSES.node,
      warn,
      ...options,
    });
  }

  async function enforce(policy: Canonical<WorkloadPolicy>): Promise<void> {
    const detail = installed === undefined ? "loaded whole" : expect.stringMatching(/^changed/);
    expect(await host.install(policy, installed)).toEqual({ ok: true, detail });
    installed = policy;
    expect(await host.repairDrift(policy)).toEqual(NO_DRIFT);
  }

  async function enforceGuests(rules: GuestRules): Promise<void> {
    expect(await guests.install(tableOf(rules, false))).toEqual(new Map());
    expect(await guests.repairDrift()).toEqual(NO_DRIFT);
  }

  const ruleset = () => lab.sh("node", "nft list ruleset");
  const setBridgeFilter = (value: number) =>
    lab.sh("node", `echo ${value} | tee /proc/sys/net/bridge/bridge-nf-call-ip*tables`);
  const ping = async (from: Name, to: Name, seconds: number) =>
    (await lab.sh(from, `perl -e '${PING}' ${ADDRESSES[to][0]} ${seconds}`)) === "1";

  beforeAll(async () => {
    lab = await GuestLab.open(`qc${process.pid}`);
    for (const name of NAMES) await lab.nft(name, "delete table inet observer");
    links = await OpenConnections.start(lab, NAMES);
  });

  beforeEach(async () => {
    warnings = [];
    await lab.nft("node", NAT);
    await setBridgeFilter(1);
    startAgent();
    guests = lab.backend({ warn, natsPorts: () => AGENT.ports });
  });

  afterEach(async () => {
    host.close();
    guests.close();
    await lab.sh("node", "nft flush ruleset", "conntrack -F");
    await links.close();
    expect(warnings).toEqual([]);
  });

  afterAll(async () => {
    links?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  describe.each([
    ["the quarantined host", (policy: WorkloadPolicy) => quarantined(policy, "node")],
    ["an enforced peer", (policy: WorkloadPolicy) => denying(policy, "far")],
  ])("%s", (_, isolate) => {
    it("cuts both directions, also through NAT, except on always-accept and always-send ports", {
      tags: "core",
    }, async () => {
      await enforce(OPEN);
      const cut = await links.open(
        ...bothWays("node", "far"),
        PUBLISHED,
        { from: "node", to: "far", dial: VIRTUAL },
        { from: "node", to: "far", sourcePort: 2222 },
        { from: "node", to: "far", port: 4222 },
        { from: "far", to: "node", sourcePort: 53 },
      );
      const exempt: Link[] = [
        { from: "far", to: "node", port: 22, only: "tcp" },
        { ...PUBLISHED, port: 2222, only: "tcp" },
        { from: "node", to: "far", port: 123, only: "udp" },
        { from: "node", to: "node" },
      ];
      const kept = await links.open(...exempt);
      expect(await ping("far", "node", 30)).toBe(true);
      await enforce(isolate(OPEN));
      expect(await links.unexpected(kept, cut)).toEqual([]);
      expect(await ping("far", "node", 0.1)).toBe(false);
      await links.open(...exempt);
    });

    it.each(["from", "to"] as const)(
      "cuts connections that conntrack picked up at the %s end",
      async (end) => {
        const cut = await links.open(...bothWays("node", "far"));
        const agent = await links.open({ from: "node", to: "far", port: 4222, only: "tcp" });
        await host.exemptAgent({ ...AGENT, uid: 0 });
        await enforce(OPEN);
        await lab.sh("node", "conntrack -F");
        expect(await links.unexpected([...cut, ...agent], [], [end])).toEqual([]);
        await enforce(isolate(OPEN));
        expect(await links.unexpected(agent, cut)).toEqual([]);
      },
    );

    it("resumes after the release only what the rules then allow", async () => {
      await enforce(OPEN);
      const inbound = await links.open(
        { from: "far", to: "node", only: "tcp" },
        { ...PUBLISHED, only: "tcp" },
      );
      const datagrams = await links.open({ from: "far", to: "node", only: "udp" });
      const outbound = await links.open({ from: "node", to: "far" });
      const allowed = await links.open({ from: "far", to: "node", port: 123, only: "tcp" });
      await enforce(isolate(OPEN));
      await enforce(isolate(TIGHT));
      await enforce(TIGHT);
      // The callee speaks first, which must not turn the connection into an outbound one.
      await links.unexpected([], inbound, ["to"]);
      expect(await links.unexpected([], [...inbound, ...datagrams], ["from"])).toEqual([]);
      expect(await links.unexpected(allowed, outbound)).toEqual([]);
      expect(await ruleset()).not.toContain("quarantine");
    });
  });

  it("keeps the agent's connection, also through a Service or to a local container", async () => {
    await host.exemptAgent({ uid: 0, ports: [4222] });
    await enforce(OPEN);
    const nats: Link = { from: "node", to: "far", port: 4222, only: "tcp" };
    const all: Link[] = [nats, { ...nats, dial: VIRTUAL }, { ...nats, to: "bridged1" }];
    const kept = await links.open(...all);
    const cut = await links.open({ ...nats, from: "bridged1" });
    await enforce(quarantined(OPEN, "node"));
    expect(await links.unexpected(kept, cut)).toEqual([]);
    startAgent();
    await host.exemptAgent({ uid: 0, ports: [4222, 8080] });
    await links.open(...all, { ...PUBLISHED, from: "node", only: "tcp" });
  });

  it("keeps a quarantined agent's connection to an enforced NATS server, and other peers' connections", async () => {
    await enforce(OPEN);
    await enforceGuests({ routed1: OPEN });
    const kept = await links.open(
      { from: "far", to: "node", port: 4222, only: "tcp" },
      { from: "far", to: "routed1", port: 4222, only: "tcp" },
      ...bothWays("node", "routed2"),
      ...bothWays("routed1", "routed2"),
      ...bothWays("far", "routed2"),
    );
    const cut = await links.open(...bothWays("far", "routed1"));
    await enforce(denying(OPEN, "far"));
    await enforceGuests({ routed1: denying(OPEN, "far") });
    expect(await links.unexpected(kept, cut)).toEqual([]);
  });

  for (const value of [1, 0]) {
    it(`a quarantined host forwards nothing, with bridge-nf-call-iptables=${value}`, {
      tags: value === 0 ? "core" : [],
    }, async () => {
      await setBridgeFilter(value);
      await enforce(OPEN);
      const cut = await links.open(
        ...bothWays("bridged1", "far"),
        ...bothWays("bridged1", "bridged2"),
        ...bothWays("routed1", "routed2"),
        ...bothWays("routed1", "node"),
      );
      await enforce(quarantined(OPEN, "node"));
      expect(await links.unexpected([], cut)).toEqual([]);
      expect(await ping("bridged1", "far", 0.1)).toBe(false);
      await enforce(quarantined(OPEN, "node", "bridged2"));
      await lab.sh("bridged2", "ip neighbour flush all");
      await links.open({ from: "bridged2", to: "bridged1" });
      await enforce(OPEN);
      expect(await ping("bridged1", "far", 30)).toBe(true);
    });
  }

  it("keeps connections from an allowed caller, but not those to it", async () => {
    await enforce(OPEN);
    const kept = await links.open({ from: "far", to: "node" }, PUBLISHED, {
      from: "far",
      to: "routed1",
    });
    const cut = await links.open({ from: "node", to: "far" }, { from: "bridged1", to: "far" });
    await enforce(quarantined(OPEN, "node", "far"));
    expect(await links.unexpected(kept, cut)).toEqual([]);
    await enforce(denying(quarantined(OPEN, "node", "far"), "far"));
    expect(await links.unexpected([], kept)).toEqual([]);
  });

  it("holds after a drift repair, a boot and a restart, and leaves nothing behind", {
    tags: "core",
  }, async () => {
    await setBridgeFilter(0);
    await enforce(OPEN);
    const open = () => links.open(...bothWays("node", "far"), ...bothWays("bridged1", "bridged2"));
    const [repaired, booted, restarted] = [await open(), await open(), await open()];
    const policy = quarantined(OPEN, "node");
    await enforce(policy);
    await host.persist(policy);
    await lab.sh("node", "nft flush ruleset");
    await host.repairDrift(policy);
    expect(await links.unexpected([], repaired)).toEqual([]);
    await lab.sh("node", "nft flush ruleset", `nft -f ${join(lab.directory, "boot.nft")}`);
    expect(await links.unexpected([], booted)).toEqual([]);
    startAgent();
    await enforce(policy);
    expect(await links.unexpected([], restarted)).toEqual([]);
    // This agent has lost its state, and its first policy is the release.
    startAgent();
    await enforce(OPEN);
    expect(await ruleset()).not.toContain("quarantine");
  });

  it("cuts nothing for rules that only look like a quarantine's, or on a peer in simulation", async () => {
    startAgent({ cutEstablished: false });
    await enforce(OPEN);
    const kept = await links.open(...bothWays("far", "routed1"), { from: "far", to: "node" });
    const copies = bodyRules(quarantined(OPEN, "node")).map((rule, at) => ({
      ...rule,
      id: `copy${at}/any`,
    }));
    await enforce(canonical(withRules(OPEN, copies)));
    expect(await ruleset()).not.toContain("quarantine");
    expect(await links.unexpected(kept)).toEqual([]);
    await enforce(denying({ ...OPEN, mode: EnforcementMode.SIMULATION }, "far"));
    expect(await links.unexpected(kept)).toEqual([]);
  });

  it("takes the release while conntrack fails, and ends the connections once it can", async () => {
    const conntrack = new FaultyConntrack(lab.netns("node"));
    const problem = () => host.problems.get(ProblemKind.CONNECTIONS_NOT_ENDED);
    startAgent({ conntrack });
    await enforce(OPEN);
    const denied = await links.open({ from: "far", to: "node", only: "tcp" });
    await enforce(denying(OPEN, "far"));
    conntrack.isBroken = true;
    await enforce(TIGHT);
    expect(problem()).toContain(`may resume after the quarantine: ${CONNTRACK_FAULT}`);
    expect(warnings.splice(0)).toEqual([problem()]);
    expect(await links.unexpected(denied)).toEqual([]);
    conntrack.isBroken = false;
    await retryDeferred(host);
    expect(problem()).toBeUndefined();
    expect(await links.unexpected([], denied, ["from"])).toEqual([]);
  });

  describe.each(["routed1", "bridged1"] as const)("the quarantined guest %s", (guest) => {
    it("keeps only the connections from its host and from an allowed caller", {
      tags: guest === "bridged1" ? "core" : [],
    }, async () => {
      startAgent({ compile: { ...COMPILE, hasGuests: true } });
      await enforce(OPEN);
      await enforceGuests({ [guest]: OPEN, routed2: OPEN });
      const cut = await links.open(
        ...bothWays(guest, "far"),
        ...bothWays(guest, "bridged2"),
        { from: guest, to: "routed2" },
        { from: guest, to: "far", dial: VIRTUAL },
        { from: guest, to: "node", port: 22 },
        { from: guest, to: "far", port: 4222 },
        { from: "far", to: guest, port: 4222 },
      );
      const toHost = await links.open({ from: guest, to: "node", only: "tcp" });
      const kept = await links.open(
        { from: "node", to: guest },
        { from: "routed2", to: guest },
        { from: "routed2", to: "far" },
      );
      await enforceGuests({ [guest]: quarantined(OPEN, guest, "routed2"), routed2: OPEN });
      expect(await links.unexpected(kept, cut)).toEqual([]);
      // Once its entry has expired, a connection must not come back as one from the host.
      await lab.sh("node", ...ADDRESSES[guest].map((address) => `conntrack -D -s ${address}`));
      expect(await links.unexpected(kept, toHost)).toEqual([]);
      await enforce(denying(OPEN, guest));
      expect(await links.unexpected(kept)).toEqual([]);
    });

    it("keeps its host's connections through a release, whatever the host's outbound rules say", async () => {
      const guestAddresses = () => ADDRESSES[guest];
      startAgent({ compile: { ...COMPILE, hasGuests: true }, guestAddresses });
      await enforceGuests({ [guest]: OPEN });
      await enforce(denying(TIGHT, guest));
      const kept = await links.open({ from: "node", to: guest, only: "tcp" });
      await enforce(TIGHT);
      // The next quarantine drops a connection that conntrack has forgotten.
      await enforce(denying(TIGHT, guest));
      expect(await links.unexpected(kept)).toEqual([]);
    });

    it.each([
      ["the release", TIGHT],
      ["losing its policy", "closed"],
    ] as const)("resumes no denied connection after %s", async (_, next) => {
      await enforceGuests({ [guest]: OPEN });
      const cut = await links.open(...bothWays(guest, "far"));
      await enforceGuests({ [guest]: quarantined(OPEN, guest) });
      await enforceGuests({ [guest]: next });
      expect(await links.unexpected([], cut, ["from"])).toEqual([]);
      expect(await ruleset()).not.toContain("quarantine");
    });
  });
});
