/** What passes between a flush and the repair. The backends watch their tables, but nothing repairs them. */
import { join } from "node:path";
import { type CompileOptions, NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import {
  dnsTo,
  FlushGuard,
  GUARD_TABLES,
  KernelSupport,
  parseAlwaysAccept,
  trafficOf,
} from "@ringwall/nftables";
import { canonical } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { compileRuleset } from "../../../packages/host/host-table/src/table/compile.ts";
import { compileHostGuard } from "../../../packages/host/host-table/src/table/flush-guard.ts";
import {
  ADDRESSES,
  GUESTS,
  GuestLab,
  type GuestRules,
  type Probe,
  peersOf,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import { allowingOnly } from "../../support/kernel/node-tables.ts";
import { OpenConnections } from "../../support/kernel/open-connections.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { denying, quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NAMES = ["node", "far", ...GUESTS] as const;
const BOTH_WAYS = allowingOnly(["in", 80, EVERYBODY], ["out", 80, EVERYBODY]);
const policy = (...rules: OrderedText[]) => withOrdered(enforced([]), rules);
const INBOUND_ONLY = policy(["in", "admin", "allow", "udp/80", EVERYBODY]);
const ports = (text: string) => parseAlwaysAccept(text).map(trafficOf);
const alsoTcp = (...probes: Probe[]) => probes.flatMap((each) => [each, { ...each, isTcp: true }]);

/** Publishes a port of a guest, and translates an address that is not the host's, as for a ClusterIP. */
const NAT = `table inet publisher {
  chain ports {
    type nat hook prerouting priority -100
    ip daddr { ${ADDRESSES.node[0]}, 10.244.0.99 } th dport 8080 dnat ip to ${ADDRESSES.routed2[0]}
    ip6 daddr { ${ADDRESSES.node[1]}, fd44::99 } th dport 8080 dnat ip6 to ${ADDRESSES.routed2[1]}
  }
}`;
const PUBLISHED: Probe = { from: "far", to: "routed2", dial: ADDRESSES.node, port: 8080 };
const TRANSLATED: Probe = { ...PUBLISHED, dial: ["10.244.0.99", "fd44::99"] };

kernelSuite("the flush guards", () => {
  let lab: GuestLab;
  let links: OpenConnections;
  let nft: string[];
  const opened: { close(): void }[] = [];
  const warnings: string[] = [];
  const warn = (message: string) => warnings.push(message);

  beforeAll(async () => {
    lab = await GuestLab.open(`fg${process.pid}`);
    nft = inNetns(lab.netns("node"), ["nft"]);
    await lab.sh("node", `ip route replace default via ${ADDRESSES.far[0]}`);
    links = await OpenConnections.start(lab, NAMES);
  });

  afterEach(async () => {
    for (const each of opened.splice(0)) each.close();
    await eventually("no guard", guards, (names) => names === null);
    await flush();
    await links.close();
    await lab.sh("node", "conntrack -F");
    expect(warnings.splice(0)).toEqual([]);
  });

  afterAll(async () => {
    links?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  /** Spares the lab's observer. */
  const flush = () =>
    lab.sh("node", "(echo flush ruleset; nft list table inet observer) | nft -f -");
  const guards = async () => (await lab.sh("node", "nft list tables")).match(/ringwall_guard\w*/g);

  function startHost(compile: CompileOptions = {}, command = nft) {
    const backend = new NftablesBackend({
      directory: join(lab.directory, "host"),
      nft: command,
      compile: { logPerSecond: 0, ...compile },
      warn,
    });
    backend.watch(() => undefined);
    opened.push(backend);
    let previous: typeof BOTH_WAYS | undefined;
    const enforce = async (next: typeof BOTH_WAYS) => {
      expect(await backend.install(next, previous)).toMatchObject({ ok: true });
      previous = next;
    };
    return { backend, enforce };
  }

  function startGuests(isNode = false) {
    const backend = lab.backend({ warn, ...(isNode && { ownNamespace: "ringwall" }) });
    backend.watch(() => undefined);
    opened.push(backend);
    const enforce = async (guests: GuestRules, closesUnbound = false) =>
      expect((await backend.install(tableOf(guests, closesUnbound))).size).toBe(0);
    return { backend, enforce };
  }

  /** The lab's observers drop every packet, so that no connection opens. */
  async function pauseObservers(): Promise<void> {
    const setFlags = async (flags: string) => {
      for (const name of NAMES) await lab.nft(name, `add table inet observer { ${flags} }`);
    };
    await setFlags("flags dormant;");
    onTestFinished(() => setFlags(""));
  }

  it.each([
    ["a host", {}],
    ["a node", { isNode: true, hasGuests: true }],
  ])("close %s both ways, and spare its exemptions and what it routes", async (_, kind) => {
    const { backend, enforce } = startHost({
      ...kind,
      alwaysAccept: parseAlwaysAccept("udp/161"),
      alwaysSend: dnsTo(ADDRESSES.far),
      fallback: ports("tcp/22,tcp/23,tcp/24,tcp/25"),
      agent: { uid: 0, ports: [4222], resolvers: [] },
    });
    const rules = withOrdered(enforced([]), [
      ["in", "admin", "deny", "tcp/24", peersOf("far")],
      ["in", "admin", "allow", "tcp/23", peersOf("routed1")],
      ["in", "admin", "allow", "udp/8080", EVERYBODY],
      ["in", "admin", "allow", "udp/80", EVERYBODY],
      ["out", "admin", "allow", "udp/80", EVERYBODY],
      ["out", "ordinary", "deny", "any", EVERYBODY],
    ]);
    await enforce(rules);
    const inbound = (port: number, isTcp = true): Probe => ({
      from: "far",
      to: "node",
      port,
      isTcp,
    });
    const outbound: Probe = { from: "node", to: "far" };
    const spared: Probe[] = [
      inbound(22),
      inbound(25),
      inbound(161, false),
      { from: "node", to: "node", port: 81 },
      { ...outbound, port: 53 },
      { ...outbound, port: 4222, isTcp: true },
      ...alsoTcp({ from: "far", to: "routed1" }, { from: "bridged1", to: "bridged2" }, TRANSLATED),
    ];
    const allowed = [inbound(80, false), outbound, PUBLISHED];
    const denied = [
      inbound(23),
      inbound(24),
      ...alsoTcp(inbound(81, false), { ...outbound, port: 81 }),
      { from: "node", to: "routed1", port: 53 } as const,
      { ...PUBLISHED, isTcp: true },
    ];
    await lab.nft("node", NAT);
    expect(await lab.unexpected([...spared, ...allowed], denied)).toEqual([]);
    await flush();
    await lab.nft("node", NAT);
    expect(await lab.unexpected(spared, [...denied, ...allowed])).toEqual([]);
    expect((await backend.repairDrift(rules)).repaired).toBeGreaterThan(0);
    expect(await lab.unexpected([...spared, ...allowed], denied)).toEqual([]);
    expect(await backend.repairDrift(rules)).toEqual({ repaired: 0, detail: "" });
  });

  it("follow the host's outbound rules and its mode, and a change of peers leaves them alone", async () => {
    const { enforce } = startHost();
    const out: Probe = { from: "node", to: "far", port: 81 };
    const listed = () => lab.sh("node", "nft -a -s list ruleset | sed -n '/guard  {/,/^}/p'");
    await enforce(BOTH_WAYS);
    await enforce(INBOUND_ONLY);
    expect(await lab.unexpected([out])).toEqual([]);
    const before = await listed();
    await enforce(policy(["in", "admin", "allow", "udp/80", peersOf("far")]));
    await enforce(policy(["in", "admin", "allow", "udp/82", peersOf("far")]));
    expect([await listed(), before]).toEqual([before, expect.stringContaining("flags owner")]);
    await flush();
    expect(await lab.unexpected([out], [{ from: "far", to: "node" }])).toEqual([]);
    await enforce(canonical({ ...INBOUND_ONLY, mode: EnforcementMode.SIMULATION }));
    expect(await guards()).toBeNull();
  });

  it.each([
    ["VMs", false],
    ["pods", true],
  ])("close routed and bridged %s, and spare the others", async (_, isNode) => {
    const { backend, enforce } = startGuests(isNode);
    await enforce({ routed2: BOTH_WAYS });
    await enforce({ routed1: BOTH_WAYS, bridged1: INBOUND_ONLY, bridged2: "open" });
    const spared = alsoTcp(
      { from: "far", to: "bridged2" },
      { from: "bridged2", to: "routed2" },
      { from: "routed2", to: "node" },
      { from: "node", to: "routed1", port: 81 },
      { from: "bridged1", to: "bridged2" },
    );
    const on = (port: number): Probe[] => [
      { from: "far", to: "routed1", port },
      { from: "far", to: "bridged1", port },
      { from: "bridged2", to: "bridged1", port },
      { from: "routed1", to: "far", port },
      { from: "routed1", to: "node", port },
    ];
    const denied = alsoTcp(...on(81));
    expect(await lab.unexpected([...spared, ...on(80)], denied)).toEqual([]);
    await flush();
    expect(await lab.unexpected(spared, denied)).toEqual([]);
    await backend.repairDrift();
    expect(await lab.unexpected([...spared, ...on(80)], denied)).toEqual([]);
    expect((await backend.survey.findMasquerades()).size).toBe(0);

    await enforce({ routed1: BOTH_WAYS, bridged2: "open" }, true);
    await flush();
    const unbound: Probe[] = [
      { from: "far", to: "routed2" },
      { from: "bridged1", to: "far" },
    ];
    expect(await lab.unexpected([{ from: "far", to: "bridged2" }], unbound)).toEqual([]);
  });

  it("keep admitted connections open, and those that a quarantine has cut closed", async () => {
    await pauseObservers();
    const [host, guests] = [startHost(), startGuests()];
    await host.enforce(BOTH_WAYS);
    await guests.enforce({ routed1: BOTH_WAYS, bridged1: BOTH_WAYS });
    const kept = await links.open(
      { from: "far", to: "node" },
      { from: "node", to: "far" },
      { from: "far", to: "routed1" },
      { from: "routed1", to: "far" },
    );
    const cut = await links.open(
      { from: "bridged1", to: "node" },
      { from: "far", to: "bridged1" },
      { from: "bridged1", to: "routed1" },
    );
    await host.enforce(denying(BOTH_WAYS, "bridged1"));
    await guests.enforce({
      routed1: denying(BOTH_WAYS, "bridged1"),
      bridged1: quarantined(BOTH_WAYS, "bridged1"),
    });
    await flush();
    expect(await links.unexpected(kept, cut)).toEqual([]);

    await host.backend.repairDrift(denying(BOTH_WAYS, "bridged1"));
    await host.enforce(BOTH_WAYS);
    await guests.enforce({ routed1: BOTH_WAYS, bridged1: BOTH_WAYS });
    await links.open({ from: "bridged1", to: "node" }, { from: "far", to: "bridged1" });
  });

  it("keep a quarantined host from routing and bridging, and from opening its fallback", async () => {
    const { enforce } = startHost({ fallback: ports("tcp/22") });
    const filterBridges = (value: number) =>
      lab.sh("node", `echo ${value} | tee /proc/sys/net/bridge/bridge-nf-call-ip*tables`);
    await filterBridges(0);
    onTestFinished(async () => void (await filterBridges(1)));
    await enforce(quarantined(BOTH_WAYS, "node", "routed1"));
    await flush();
    const denied: Probe[] = [
      { from: "far", to: "node", port: 22, isTcp: true },
      { from: "far", to: "routed2" },
      { from: "bridged1", to: "bridged2" },
    ];
    expect(await lab.unexpected([{ from: "routed1", to: "far" }], denied)).toEqual([]);
    await enforce(BOTH_WAYS);
    expect(await lab.unexpected(denied)).toEqual([]);
  });

  it("open only the fallback ports if no repair comes, and close them for the next flush", async () => {
    const options = { fallback: ports("tcp/22") };
    const ruleset = compileRuleset(
      policy(["in", "admin", "allow", "tcp/22", ["192.0.2.1/32"]]),
      options,
    );
    const guard = new FlushGuard({
      table: GUARD_TABLES.host,
      nft,
      kernel: new KernelSupport(nft),
      warn,
    });
    opened.push(guard);
    guard.activate(() => undefined);
    const ssh: Probe = { from: "far", to: "node", port: 22, isTcp: true };
    await guard.follow(compileHostGuard(ruleset, options));
    expect(await lab.unexpected([], [ssh, ssh])).toEqual([]);
    await guard.follow(compileHostGuard(ruleset, options, 1));
    expect(await lab.unexpected([ssh], [{ ...ssh, port: 80 }])).toEqual([]);
    await guard.reset();
    const clock = await lab.sh("node", "nft list ruleset | grep -A5 'set dropping'");
    expect(clock).not.toContain("elements");
  });

  it("are left out if the kernel has no owned tables", async () => {
    const refuse = `case " $* " in *" -i "*) exit 1 ;; *" -f "*) ;; *) exec nft "$@" ;; esac
      script=$(cat)
      case "$script" in *"owner;"*) echo 'Error: Could not process rule: Invalid argument' >&2; exit 1; esac
      echo "$script" | nft "$@"`;
    const command = inNetns(lab.netns("node"), ["sh", "-c", refuse, "nft"]);
    const { backend, enforce } = startHost({}, command);
    await enforce(BOTH_WAYS);
    expect(await guards()).toBeNull();
    expect(backend.deferred.flatMap(({ pending }) => pending ?? [])).toEqual([]);
    const call: Probe = { from: "far", to: "node" };
    expect(await lab.unexpected([call], [{ ...call, port: 81 }])).toEqual([]);
    expect(await new KernelSupport(command).findMissing()).toMatchObject([
      { casualty: "flush guard" },
    ]);
  });
});
