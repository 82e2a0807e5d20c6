/** Connections that conntrack picks up at a packet of their server. Only `node` has rules. */
import { NftablesBackend, parseAlwaysAccept, parseAlwaysSend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import {
  ADDRESSES,
  GuestLab,
  type GuestRules,
  type Name,
  peersOf,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import {
  type Link,
  type OpenConnection,
  OpenConnections,
} from "../../support/kernel/open-connections.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { denying, quarantined } from "../../support/kernel/quarantine-policies.ts";
import { socketsOf } from "../../support/kernel/sockets.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** `routed2` is left out, so that it still observes single packets. */
const NAMES = ["node", "far", "routed1", "bridged1", "bridged2"] as const;
const SERVE: OrderedText = ["in", "ordinary", "allow", "tcp/80", EVERYBODY];
const SERVE_ALL: OrderedText = ["in", "ordinary", "allow", "any", EVERYBODY];
const CLOSE_OUTBOUND: OrderedText = ["out", "baseline", "deny", "any", EVERYBODY];
const NO_DRIFT = { repaired: 0, detail: "" };

/** Sends a bare ACK from port 80 to port 40000, as a port scanner does. */
const SEND_ACK = `use Socket; my ($from, $to) = map { inet_aton($_) } @ARGV;
  my $tcp = pack("nnNNnnnn", 80, 40000, 1, 1, 0x5010, 512, 0, 0);
  my $sum = unpack("%32n*", $from . $to . pack("nn", 6, 20) . $tcp) % 65535;
  substr($tcp, 16, 2) = pack("n", 65535 - $sum);
  socket(S, AF_INET, SOCK_RAW, 6) or die $!; send(S, $tcp, 0, pack_sockaddr_in(0, $to)) or die $!`;

const policy = (...rules: readonly OrderedText[]) => withOrdered(enforced([]), rules);
const tcp = (from: Name, to: Name, port = 80): Link => ({ from, to, port, only: "tcp" });

kernelSuite("connections that conntrack has reversed", () => {
  let lab: GuestLab;
  let links: OpenConnections;
  let host: NftablesBackend;
  let guests: ReturnType<GuestLab["backend"]>;
  let installed: Canonical<WorkloadPolicy> | undefined;

  async function enforce(next: Canonical<WorkloadPolicy>): Promise<void> {
    const detail = installed === undefined ? "loaded whole" : expect.stringMatching(/^changed/);
    expect(await host.install(next, installed)).toEqual({ ok: true, detail });
    installed = next;
    expect(await host.repairDrift(next)).toEqual(NO_DRIFT);
  }

  async function enforceGuests(rules: GuestRules): Promise<void> {
    expect(await guests.install(tableOf(rules, false))).toEqual(new Map());
    expect(await guests.repairDrift()).toEqual(NO_DRIFT);
  }

  /** Opens connections whose clients have acknowledged everything, so that they stay silent. */
  async function open(...wanted: readonly Link[]): Promise<OpenConnection[]> {
    const opened = await links.open(...wanted);
    await untilAcknowledged(opened);
    return opened;
  }

  async function untilAcknowledged(connections: readonly OpenConnection[]): Promise<void> {
    for (const server of new Set(connections.map(({ to }) => to))) {
      await expect
        .poll(() => lab.sh(server, "ss -ti state established"), { timeout: 30_000 })
        .not.toContain("unacked");
    }
  }

  /** Only the servers send. */
  async function expectStreams(
    kept: readonly OpenConnection[],
    cut: readonly OpenConnection[] = [],
  ): Promise<void> {
    expect(await links.unexpected(kept, cut, ["to"])).toEqual([]);
    if (cut.length === 0) await untilAcknowledged(kept);
  }

  const flush = () => lab.sh("node", "conntrack -F");

  /** True if a bare ACK passes the node's rules, which leaves a mark in a later chain. */
  async function passesAck(from: Name, to: Name): Promise<boolean> {
    const hook = to === "node" ? "input" : "postrouting";
    await lab.nft(
      "node",
      `table inet acks; delete table inet acks
      table inet acks { chain late { type filter hook ${hook} priority 1000; tcp sport 80 tcp dport 40000 counter drop; }; }`,
    );
    await lab.sh(from, `perl -e '${SEND_ACK}' ${ADDRESSES[from][0]} ${ADDRESSES[to][0]}`);
    return (await lab.sh("node", "nft list table inet acks")).includes("packets 1 ");
  }

  beforeAll(async () => {
    lab = await GuestLab.open(`rc${process.pid}`);
    for (const name of NAMES) await lab.nft(name, "delete table inet observer");
    links = await OpenConnections.start(lab, NAMES);
  });

  /** Unless it is told to, it ends nothing, so that the tests see what the rules alone do. */
  function startAgent(options = {}): void {
    installed = undefined;
    host = new NftablesBackend({
      directory: lab.directory,
      compile: {
        alwaysAccept: parseAlwaysAccept("tcp/22"),
        alwaysSend: parseAlwaysSend("udp/53,tcp/53,tcp/22"),
        logPerSecond: 0,
      },
      nft: inNetns(lab.netns("node"), ["nft"]),
      localAddresses: () => ADDRESSES.node,
      cutEstablished: false,
      ...options,
    });
    guests = lab.backend({ cutEstablished: false, ...options });
  }

  beforeEach(() => startAgent());

  afterEach(async () => {
    host.close();
    guests.close();
    await lab.sh("node", "nft flush ruleset", "conntrack -F");
    await links.close();
  });

  afterAll(async () => {
    links?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  it.each(["busy", "idle", "flushed"])("are reset by their true direction if %s", async (kind) => {
    startAgent({ cutEstablished: true, sockets: () => socketsOf(lab.netns("node")) });
    const kept = await open(tcp("far", "node"), tcp("node", "far"), tcp("far", "routed1"));
    const cut = await open(tcp("far", "node", 123), tcp("node", "far", 123));
    const ofGuest = await open(tcp("far", "routed1", 123));
    const wide = policy(SERVE_ALL);
    await enforce(wide);
    await enforceGuests({ routed1: wide });
    if (kind === "flushed") await flush();
    await expectStreams(kind === "idle" ? ofGuest : [...kept, ...cut, ...ofGuest]);
    await enforce(
      policy(
        SERVE,
        ["out", "admin", "deny", "tcp/123", EVERYBODY],
        ["out", "admin", "deny", "tcp/32768-65535", EVERYBODY],
      ),
    );
    await enforceGuests({ routed1: policy(SERVE) });
    await Promise.all([host.settle(), guests.settle()]);
    for (const server of ["node", "routed1"] as const)
      expect(await lab.sh(server, "ss -Htn state established sport = 123"), server).toBe("");
    await expectStreams(kept, [...cut, ...ofGuest]);
  });

  it.each([
    ["idle", "outbound rules"],
    ["busy", "outbound rules"],
    ["idle", "quarantine"],
  ])("a host resets its own guest's %s call, which the guest's %s also stop", async (kind, by) => {
    startAgent({ cutEstablished: true, sockets: () => socketsOf(lab.netns("node")) });
    const cut = await open(tcp("routed1", "node", 123));
    await enforce(policy(SERVE_ALL));
    if (kind === "busy") await expectStreams(cut);
    const closed = policy(SERVE, CLOSE_OUTBOUND);
    const routed1 = by === "quarantine" ? quarantined(closed, "routed1") : closed;
    await Promise.all([enforceGuests({ routed1 }), enforce(policy(SERVE))]);
    await Promise.all([host.settle(), guests.settle()]);
    expect([...host.deferred, ...guests.deferred].flatMap(({ pending }) => pending ?? [])).toEqual(
      [],
    );
    expect(await lab.sh("node", "ss -Htn state established sport = 123")).toBe("");
  });

  describe("a host", () => {
    it.each(["busy", "idle", "flushed"])(
      "keeps only the %s streams that its inbound rules allow",
      async (kind) => {
        const inbound: OrderedText[] = [
          ["in", "admin", "pass", "any", peersOf("far")],
          ["in", "admin", "deny", "tcp/80", peersOf("far", "routed1")],
          SERVE,
          ["in", "baseline", "allow", "tcp/4222", EVERYBODY],
        ];
        const kept = await open(tcp("far", "node"), tcp("bridged1", "node", 4222));
        const cut = await open(tcp("far", "node", 123), tcp("routed1", "node"));
        await enforce(policy(...inbound));
        if (kind !== "idle") await expectStreams([...kept, ...cut]);
        await enforce(policy(...inbound, CLOSE_OUTBOUND));
        if (kind === "flushed") await flush();
        await expectStreams(kept, cut);
        expect(await links.unexpected(kept)).toEqual([]);
      },
    );

    it("keeps only the connections of its clients that the outbound rules allow", async () => {
      const kept = await open(tcp("node", "far"), tcp("node", "far", 22));
      const denied = await open(tcp("node", "far", 123));
      await enforce(policy());
      await expectStreams([...kept, ...denied]);
      await enforce(policy(["out", "ordinary", "allow", "tcp/80", peersOf("far")], CLOSE_OUTBOUND));
      await flush();
      await expectStreams(kept, denied);
    });

    it("admits neither a denied caller's old connection nor a bare ACK", {
      tags: "core",
    }, async () => {
      const cut = await open(tcp("far", "node"), { ...tcp("far", "node"), sourcePort: 443 });
      expect(await passesAck("far", "node")).toBe(true);
      await enforce(policy());
      expect(await links.unexpected([], cut, ["from"])).toEqual([]);
      expect(await passesAck("far", "node")).toBe(false);
    });

    it("lets no process leave from a served port", async () => {
      const older = await open(tcp("node", "far"));
      await enforce(policy(SERVE_ALL));
      const bound = await open({ from: "node", to: "far", sourcePort: 8080 });
      const probes = (port: number) =>
        [true, false].map(
          (isTcp) =>
            ({
              from: "node",
              to: "routed2",
              sourcePort: 8081,
              port: port + Number(isTcp),
              isTcp,
            }) as const,
        );
      expect(await lab.unexpected(probes(40_000))).toEqual([]);
      await enforce(policy(SERVE_ALL, CLOSE_OUTBOUND));
      expect(await lab.unexpected([], probes(41_000))).toEqual([]);
      expect(await links.unexpected([], [...older, ...bound], ["from"])).toEqual([]);
    });

    it("keeps a stream from a published port after a flush", async () => {
      const each = (rule: (family: string, guest?: string, node?: string) => string) =>
        ["ip", "ip6"]
          .map((family, at) => rule(family, ADDRESSES.bridged1[at], ADDRESSES.node[at]))
          .join("; ");
      await lab.nft(
        "node",
        `table inet nat {
        chain pre { type nat hook prerouting priority -100; ${each((ip, guest, node) => `${ip} daddr ${node} tcp dport 80 dnat ${ip} to ${guest}`)}; }
        chain post { type nat hook postrouting priority 100; ${each((ip, guest) => `${ip} saddr ${guest} masquerade`)}; }
      }`,
      );
      await enforce(policy(SERVE, CLOSE_OUTBOUND));
      const kept = await open({ ...tcp("far", "bridged1"), dial: ADDRESSES.node });
      await flush();
      await expectStreams(kept);
    });

    it.each([
      ["its own", (rules: WorkloadPolicy) => quarantined(rules, "node")],
      ["its peer's", (rules: WorkloadPolicy) => denying(rules, "far")],
    ])("ends them under %s quarantine, except on always-accept ports", async (_, isolate) => {
      const rules = policy(
        SERVE,
        ["out", "ordinary", "allow", "tcp/80", EVERYBODY],
        CLOSE_OUTBOUND,
      );
      const cut = await open(tcp("far", "node"), tcp("node", "far"));
      const idle = await open(tcp("far", "node"), tcp("node", "far"));
      const rescue = await open(tcp("far", "node", 22));
      await enforce(rules);
      await expectStreams([...cut, ...rescue]);
      await enforce(isolate(rules));
      expect(await links.unexpected(rescue, [...cut, ...idle])).toEqual([]);
    });
  });

  describe.each(["routed1", "bridged1"] as const)("the guest %s", (guest) => {
    it("keeps only the streams that its inbound rules allow, until a quarantine", async () => {
      const kept = await open(tcp("far", guest), tcp("bridged2", guest));
      const cut = await open(tcp("far", guest, 123));
      for (const rules of ["open", policy(SERVE)] as const) {
        await enforceGuests({ [guest]: rules });
        await expectStreams([...kept, ...cut]);
      }
      await enforceGuests({ [guest]: policy(SERVE, CLOSE_OUTBOUND) });
      await expectStreams(kept, cut);
      await enforceGuests({ [guest]: quarantined(policy(SERVE), guest) });
      expect(await links.unexpected([], kept)).toEqual([]);
    });

    it("keeps only the connections of its clients that the outbound rules allow", async () => {
      const kept = await open(tcp(guest, "far"));
      const cut = await open(tcp(guest, "far", 123));
      const deny: OrderedText = ["out", "admin", "deny", "tcp/123", EVERYBODY];
      for (const rules of ["open", policy(SERVE_ALL, deny)] as const) {
        await enforceGuests({ [guest]: rules });
        await expectStreams([...kept, ...cut]);
      }
      await enforceGuests({ [guest]: policy(deny) });
      await expectStreams(kept, cut);
    });

    it("cannot send a bare ACK from a served port, so an untracked stream waits for its client", async () => {
      const idle = await open(tcp("far", guest));
      expect(await passesAck(guest, "far")).toBe(true);
      await enforceGuests({ [guest]: policy(SERVE, CLOSE_OUTBOUND) });
      expect(await passesAck(guest, "far")).toBe(false);
      await expectStreams([], idle);
      expect(await links.unexpected(idle, [], ["from", "to"])).toEqual([]);
    });
  });
});
