/** A host's fallback and its exemptions with a prefix, on each path through its table. */
import type { CompileOptions } from "@ringwall/agent";
import { Netlab } from "@ringwall/devenv";
import { dnsTo, parseAlwaysAccept, trafficOf } from "@ringwall/nftables";
import { EnforcementMode } from "@ringwall/wire";
import { afterEach, expect, it } from "vitest";
import { ANSWER_MS, type Call, expectOpen, expectSilent } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const PORTS = [
  ...[22, 53, 80, 2222].map((port) => ({ protocol: "tcp", port }) as const),
  { protocol: "udp", port: 53 } as const,
];
const FAMILIES = [4, 6] as const;
const ports = (text: string) => parseAlwaysAccept(text).map(trafficOf);
const SSH = { fallback: ports("tcp/22") };
const CLOSED_IN: OrderedText = ["in", "ordinary", "deny", "any", EVERYBODY];
const CLOSED_OUT: OrderedText = ["out", "ordinary", "deny", "any", EVERYBODY];

const policy = (...rules: readonly OrderedText[]) => withOrdered(enforced([]), rules);
const peers = (...machines: readonly Machine[]) =>
  machines.flatMap((machine) => FAMILIES.map((family) => machine.cidr(family)));
const calls = (from: Machine, to: Machine, port = 22, protocol: Call["protocol"] = "tcp") =>
  FAMILIES.map((family): Call => ({ from, protocol, address: to.address(family), port }));
const lookups = (from: Machine, to: Machine) => [
  ...calls(from, to, 53),
  ...calls(from, to, 53, "udp"),
];

/** A datagram that its own host drops fails at once. */
async function expectDenied(...all: readonly Call[]): Promise<void> {
  const outcomes = await Promise.all(all.map(({ from, ...attempt }) => from.peer.try(attempt)));
  expect(outcomes).toEqual(all.map(({ protocol }) => (protocol === "udp" ? "refused" : "silent")));
}

kernelSuite("a host's fallback", () => {
  let resources: AsyncDisposableStack;
  let lab: Netlab;
  let host: Machine;
  let bastion: Machine;
  let other: Machine;

  async function start(compile: CompileOptions, cutEstablished = false): Promise<void> {
    resources = new AsyncDisposableStack();
    lab = resources.use(await Netlab.open(`fb${process.pid}`));
    const add = async (name: string, number: number) => {
      const addresses = [`10.1.0.${number}/16`, `fd00:1::${number}/64`];
      const backend = { compile: { logPerSecond: 0, ...compile }, cutEstablished };
      return resources.use(await Machine.add(lab, name, { addresses, ports: PORTS, backend }));
    };
    [host, bastion, other] = [await add("host", 1), await add("bastion", 2), await add("other", 3)];
  }

  async function enforce(next: ReturnType<typeof policy>): Promise<void> {
    await host.enforce(next);
    expect(await host.backend.repairDrift(next)).toEqual({ repaired: 0, detail: "" });
  }

  const hold = (from: Machine, key: string) =>
    from.peer.hold(key, { protocol: "tcp", address: host.address(), port: 22 }, ANSWER_MS);

  afterEach(() => resources.disposeAsync());

  it("a deny rule, or an allow rule for the bastion, closes SSH", { tags: "core" }, async () => {
    await start(SSH);
    await enforce(policy(["in", "admin", "deny", "tcp/22", peers(other)]));
    await expectSilent(...calls(other, host), ...calls(bastion, host, 80));
    await expectOpen(...calls(bastion, host));
    await enforce(policy(["in", "ordinary", "allow", "tcp/22", peers(bastion)]));
    await expectSilent(...calls(other, host));
    await expectOpen(...calls(bastion, host));
  });

  it("stays closed under a rule without peers, and open under a rule for all ports", async () => {
    await start(SSH);
    await enforce(policy(["in", "ordinary", "allow", "tcp/22", []]));
    await expectSilent(...calls(other, host));
    await enforce(policy(["in", "ordinary", "allow", "tcp", peers(bastion)]));
    await expectOpen(...calls(other, host), ...calls(bastion, host, 80));
    expect((await host.backend.chainPackets()).get("baseline: fallback")).toBe(2n);
    expect([...(await host.counters()).rulePackets.keys()]).toEqual(["o0"]);
  });

  it("is open behind closed-in, except to the peers of a later deny rule", async () => {
    await start(SSH);
    const denying = (machine: Machine) =>
      policy(CLOSED_IN, ["in", "baseline", "deny", "any", peers(machine)]);
    await enforce(denying(other));
    await expectSilent(...calls(other, host), ...calls(bastion, host, 80));
    await expectOpen(...calls(bastion, host));
    expect(await host.enforce(denying(bastion))).toBe("changed peers");
    await expectSilent(...calls(bastion, host));
    await expectOpen(...calls(other, host));
  });

  it("applies to redirected and published ports", async () => {
    await start({ fallback: ports("tcp/22,tcp/8022,tcp/9022") });
    resources.use(await host.addGuest(lab, "guest", "10.30.0.2", PORTS));
    await host.nft(`table ip own { chain translate { type nat hook prerouting priority dstnat;
      tcp dport 8022 redirect to :80; tcp dport 9022 dnat to 10.30.0.2:80; }; }`);
    const dialled = (from: Machine) =>
      [8022, 9022].flatMap((port) => calls(from, host, port).slice(0, 1));
    await enforce(policy());
    await expectOpen(...dialled(other));
    for (const rule of [
      ["in", "ordinary", "allow", "tcp/8000-9999", peers(bastion)],
      ["in", "admin", "deny", "tcp/8000-9999", peers(other)],
    ] as const) {
      await enforce(policy(rule));
      await expectSilent(...dialled(other));
      await expectOpen(...dialled(bastion));
    }
  });

  it("keeps sessions that are older than the table, unless a deny rule names them", async () => {
    await start(SSH);
    await hold(other, "untracked");
    await hold(bastion, "denied");
    await host.nft(
      "table inet own { chain in { type filter hook input priority 5; ct state new; }; }",
    );
    await hold(other, "unlabelled");
    const allow: OrderedText = ["in", "ordinary", "allow", "tcp/22", ["192.0.2.1/32"]];
    await enforce(policy(["in", "admin", "deny", "tcp/22", peers(bastion)], allow, CLOSED_OUT));
    await expectSilent(...calls(other, host));
    for (const key of ["untracked", "unlabelled"])
      expect(await other.peer.echo(key, ANSWER_MS)).toBe("open");
    expect(await bastion.peer.echo("denied")).toBe("silent");
  });

  it("keeps a session when a rule limits the port to another interface", async () => {
    await start(SSH);
    const tunnel = { interfaces: ["wg0"] };
    await enforce(policy(["in", "ordinary", "allow", "tcp", EVERYBODY, tunnel]));
    await hold(other, "session");
    await enforce(policy(["in", "ordinary", "allow", "tcp/22", EVERYBODY, tunnel]));
    await expectSilent(...calls(other, host));
    expect(await other.peer.echo("session", ANSWER_MS)).toBe("open");
  });

  it("binds a session that a rule with interfaces has allowed", async () => {
    await start(SSH);
    const through = (name: string) =>
      policy(["in", "ordinary", "allow", "tcp/22", EVERYBODY, { interfaces: [name] }]);
    await enforce(through("eth0"));
    await hold(other, "session");
    expect(await other.peer.echo("session", ANSWER_MS)).toBe("open");
    await enforce(through("wg0"));
    expect(await other.peer.echo("session")).toBe("silent");
  });

  it("is no denied flow in simulation", async () => {
    await start(SSH);
    await enforce(withOrdered({ ...enforced([]), mode: EnforcementMode.SIMULATION }, []));
    await expectOpen(...calls(other, host), ...calls(other, host, 80));
    expect((await host.counters()).wouldDrops.map(({ port }) => port)).toEqual([80, 80]);
  });

  it("a quarantine cuts SSH and DNS, apart from an always-accept prefix and the resolvers", async () => {
    const resolvers = ["10.1.0.2", "fd00:1::2"];
    await start({
      ...SSH,
      alwaysAccept: parseAlwaysAccept("tcp/22@10.1.0.2,tcp/22@fd00:1::2/127,icmp@10.1.0.2"),
      alwaysSend: dnsTo(resolvers),
      fallbackSend: ports("udp/53,tcp/53"),
      agent: { uid: 0, ports: [4222], resolvers },
    });
    await enforce(policy());
    for (const machine of [bastion, other]) await hold(machine, "session");
    await enforce(quarantined(enforced([]), "node"));
    await expectDenied(...calls(other, host).slice(0, 1), ...lookups(host, other));
    expect(await other.peer.echo("session")).toBe("silent");
    await expectOpen(...calls(bastion, host), ...lookups(host, bastion));
    expect(await bastion.peer.echo("session", ANSWER_MS)).toBe("open");
  });

  it("DNS needs no rule only towards the resolvers", { tags: "core" }, async () => {
    const resolvers = ["10.1.0.2", "fd00:1::2"];
    await start({ alwaysSend: dnsTo(resolvers), agent: { uid: 0, ports: [], resolvers } });
    await enforce(policy(["out", "admin", "deny", "any", EVERYBODY]));
    await expectDenied(...lookups(host, other), ...calls(host, bastion, 80));
    await expectOpen(...lookups(host, bastion));
  });

  it("finds a resolver behind a translated address", async () => {
    await start({ alwaysSend: dnsTo(["10.1.9.9"]) });
    await host.nft(`table ip own { chain translate { type nat hook output priority -100;
      ip daddr 10.1.9.9 dnat to ${bastion.address()}; }; }`);
    await enforce(policy(CLOSED_OUT));
    await expectOpen({ from: host, protocol: "udp", address: "10.1.9.9", port: 53 });
    await expectDenied(...lookups(host, bastion));
  });

  it("with unknown upstreams, only the admin tier denies DNS", async () => {
    await start({ alwaysSend: [], fallbackSend: ports("udp/53,tcp/53") });
    await enforce(policy(["out", "admin", "deny", "any", peers(other)], CLOSED_OUT));
    await expectDenied(...lookups(host, other), ...calls(host, bastion, 80));
    await expectOpen(...lookups(host, bastion));
  });

  it("follows new exemptions in the kernel and in the boot script", async () => {
    await start({ ...SSH, alwaysSend: dnsTo(["10.1.0.2", "fd00:1::2"]) });
    await enforce(policy(CLOSED_OUT));
    const alwaysSend = dnsTo(["10.1.0.3", "fd00:1::3"]);
    await host.backend.exempt({ alwaysSend, fallback: ports("tcp/2222"), fallbackSend: [] });
    const expectMoved = async () => {
      await expectDenied(...calls(other, host), ...lookups(host, bastion));
      await expectOpen(...calls(other, host, 2222), ...lookups(host, other));
    };
    await expectMoved();
    host.backend.close();
    await host.sh(`nft flush ruleset; nft -f ${host.directory}/boot.nft`);
    await expectMoved();
  });

  it("keeps an open session until a deny rule covers it, even after sshd has moved", async () => {
    await start(SSH, true);
    await enforce(policy());
    const session = { protocol: "tcp", address: host.address(), port: 22 } as const;
    for (const caller of [bastion, other]) await caller.peer.hold("ssh", session, ANSWER_MS);
    const onlyBastion: OrderedText = ["in", "ordinary", "allow", "tcp/22", peers(bastion)];
    await enforce(policy(onlyBastion, CLOSED_IN));
    await host.backend.exempt({ fallback: ports("tcp/2222"), formerFallback: ports("tcp/22") });
    await enforce(policy());
    expect(await other.peer.echo("ssh", ANSWER_MS)).toBe("open");
    await enforce(policy(["in", "admin", "deny", "any", peers(other)]));
    expect(await other.peer.echo("ssh", ANSWER_MS)).toBe("refused");
    expect(await bastion.peer.echo("ssh", ANSWER_MS)).toBe("open");
  });
});
