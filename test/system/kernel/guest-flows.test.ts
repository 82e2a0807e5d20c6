import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "@ringwall/actor";
import {
  createGuestFlowSource,
  GuestFlowRecorder,
  NftablesGuestBackend,
  TableEnforcer,
} from "@ringwall/agent";
import { cidrOf } from "@ringwall/analysis";
import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { type Flow, FlowAnswer, FlowGapKind, type FlowPage } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { kernelSuite } from "./kernel-suite.ts";
import { sendRaw } from "./raw-packets.ts";

const DEADLINE_MS = 120_000;
/** How long a call that must be dropped is given. */
const SILENCE_MS = 300;
const SQL = { protocol: "tcp", port: 5432 } as const;
const GRE = 47;
const NETWORKS = ["10.30.0.0/24", "fd30::/64"];
const SERVICE = "10.96.0.10";
const PUBLIC = "198.18.0.7";
/** The last part of each machine's addresses. */
const NUMBERS = { web: 2, db: 3, closed: 4, outside: 9 };
type Name = keyof typeof NUMBERS;

const KUBE_PROXY = `table ip services {
  chain prerouting { type nat hook prerouting priority dstnat; ip daddr ${SERVICE} tcp dport 80 dnat to 10.30.0.3:5432; }
  chain postrouting { type nat hook postrouting priority srcnat; ct status dnat masquerade; }
}`;

/** Sends datagrams to 22,000 ports of a public address, which is more than the sets hold. */
const SCANNER = `
  const socket = require("node:dgram").createSocket("udp4");
  const send = (n) =>
    n < 22000
      ? socket.send("x", 1024 + n, "${PUBLIC}", () => setImmediate(send, n + 1))
      : socket.close();
  send(0);
`;

kernelSuite("flows of guests", () => {
  let lab: Netlab;
  let directory: string;
  let node: Machine;
  let backend: NftablesGuestBackend;
  let enforcer: TableEnforcer;
  let recorder: GuestFlowRecorder | undefined;
  const machines = new Map<Name, Machine>();
  const pages = new Map<string, FlowPage>();
  const warnings: string[] = [];
  /** The times of the readings, in Unix seconds. */
  const readings: number[] = [];

  const addressesOf = (name: Name) =>
    name === "outside"
      ? [PUBLIC, "fd31::9"]
      : [`10.30.0.${NUMBERS[name]}`, `fd30::${NUMBERS[name]}`];

  function machine(name: Name): Machine {
    const found = machines.get(name);
    if (found === undefined) throw new Error(`${name} is not attached`);
    return found;
  }

  function runIn({ host }: Machine, command: readonly string[]): Promise<string> {
    const [ip = "ip", ...args] = inNetns(host.netns, command);
    return runTool(ip, args);
  }

  /** Attaches a machine to the node by a routed veth pair. */
  async function attach(name: Name): Promise<void> {
    const added = await Machine.add(lab, name, { addresses: [], ports: [SQL] });
    machines.set(name, added);
    const [v4, v6] = addressesOf(name);
    const link = `v-${name}`;
    const onNode = `ip link add ${link} type veth peer name eth0 netns ${added.host.netns}
      ip address add 10.30.0.1/32 dev ${link}; ip address add fe80::1/64 dev ${link} nodad
      ip link set ${link} up; ip route add ${v4} dev ${link}; ip route add ${v6} dev ${link}`;
    const inside = `ip address add ${v4}/32 dev eth0; ip address add ${v6}/128 dev eth0 nodad
      ip link set eth0 up; ip route add default via 10.30.0.1 dev eth0 onlink
      ip route add default via fe80::1 dev eth0`;
    await runIn(node, ["sh", "-ec", onNode]);
    await runIn(added, ["sh", "-ec", inside]);
  }

  async function startRecorder(): Promise<void> {
    const source = await createGuestFlowSource({
      workload: "node",
      stateDir: directory,
      nft: inNetns(node.host.netns, ["nft"]),
      localAddresses: () => ["10.30.0.1/32"],
    });
    const read = source.kernel.read.bind(source.kernel);
    source.kernel.read = async (nowS) => {
      const result = await read(nowS);
      readings.push(result.atS);
      return result;
    };
    recorder = new GuestFlowRecorder({
      workload: "node",
      clock: systemClock,
      log: (_level, message, fields) => warnings.push(`${message} ${fields.fault ?? ""}`),
      count: () => undefined,
      source: { ...source, readMs: 300 },
      enforcer,
      link: {
        policyOf: () => undefined,
        watch: () => () => undefined,
        isOpen: () => true,
        send: (guest, body) => {
          if (body.case === "flows") pages.set(guest, body.value);
        },
      },
    });
  }

  /** Without a policy, an exempt guest is open and any other is closed. */
  async function startGuest(name: Name): Promise<void> {
    const guest = { key: name, workload: name, instance: name, addresses: addressesOf(name) };
    enforcer.add({ ...guest, isExempt: name !== "closed", startedMs: Date.now() });
    await enforcer.settled();
  }

  /** Waits until a call is accepted. IPv6 neighbours may need a moment. */
  async function call(from: Name, address: string, port: number = SQL.port): Promise<void> {
    const attempt = async () => machine(from).peer.try({ ...SQL, address, port }, 2000);
    await eventually(`${from} reaches ${address}`, attempt, (got) => got === "open", DEADLINE_MS);
  }

  const describeFlow = ({ source, prefixLength, protocol, port, answer }: Flow) =>
    `${cidrOf(source, prefixLength)} ${protocol}/${port}${answer === FlowAnswer.ANSWERED ? " answered" : ""}`;

  async function expectFlows(guest: Name, field: "flows" | "outboundFlows", wanted: string[]) {
    const found = async () => JSON.stringify(pages.get(guest)?.[field].map(describeFlow).sort());
    const text = JSON.stringify(wanted.sort());
    await eventually(`${guest} has ${field} ${text}`, found, (got) => got === text, DEADLINE_MS);
  }

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-guest-flows-"));
    lab = await Netlab.open("gw");
    node = await Machine.add(lab, "node", { addresses: [], ports: [SQL] });
    const forward =
      "echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding";
    await runIn(node, ["sh", "-ec", forward]);
    for (const name of ["web", "db", "closed", "outside"] as const) await attach(name);
    await node.nft(KUBE_PROXY);
    const inNode = (command: string) => inNetns(node.host.netns, [command]);
    backend = new NftablesGuestBackend({
      directory,
      nft: inNode("nft"),
      readHostFile: (path) => runIn(node, ["cat", path]).catch(() => undefined),
    });
    enforcer = new TableEnforcer({
      backend,
      source: "local",
      networks: NETWORKS,
      alwaysCloses: true,
    });
    enforcer.replace([]);
    await enforcer.apply({ guests: new Map(), networks: [] });
    await startRecorder();
    // A table counts as complete from the second after it was created.
    const isRecording = async () =>
      readings.length > 1 && Date.now() >= Math.max(...readings) * 1000;
    await eventually("the table is recording", isRecording, Boolean, DEADLINE_MS);
    for (const name of ["web", "db", "closed"] as const) await startGuest(name);
  }, DEADLINE_MS);

  afterAll(async () => {
    await recorder?.stop();
    backend?.close();
    for (const each of [node, ...machines.values()]) await each?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  it("records both ends of allowed and denied connections, without NAT", {
    tags: "core",
  }, async () => {
    await call("web", SERVICE, 80);
    await call("web", "fd30::3");
    await call("web", "10.30.0.1");
    await call("web", PUBLIC);
    await call("outside", "10.30.0.3");
    // The node's own connections always pass, and are not recorded.
    expect(await node.peer.try({ ...SQL, address: "10.30.0.4" }, DEADLINE_MS)).toBe("open");
    const denied = (from: Name, address: string) =>
      machine(from).peer.try({ ...SQL, address }, SILENCE_MS);
    expect([await denied("web", "10.30.0.4"), await denied("closed", "10.30.0.1")]).toEqual([
      "silent",
      "silent",
    ]);
    await expectFlows("web", "outboundFlows", [
      "10.30.0.1/32 6/5432 answered",
      "10.30.0.3/32 6/5432 answered",
      "10.30.0.4/32 6/5432",
      "198.18.0.7/32 6/5432 answered",
      "fd30::3/128 6/5432 answered",
    ]);
    await expectFlows("db", "flows", [
      "10.30.0.2/32 6/5432 answered",
      "198.18.0.0/24 6/5432 answered",
      "fd30::2/128 6/5432 answered",
    ]);
    await expectFlows("closed", "outboundFlows", ["10.30.0.1/32 6/5432"]);
    await expectFlows("closed", "flows", ["10.30.0.2/32 6/5432"]);
    for (const page of pages.values()) {
      expect(page).toMatchObject({ gaps: [], outboundGaps: [], run: { fromStart: true } });
    }
    expect(warnings).toEqual([]);
  });

  it("counts other protocols while no agent runs, and loses nothing", async () => {
    await recorder?.stop();
    await sendRaw(machine("db"), { address: () => "10.30.0.2" }, GRE);
    await startRecorder();
    await expectFlows("web", "flows", ["10.30.0.3/32 47/0"]);
    expect(pages.get("web")).toMatchObject({ gaps: [], outboundFlows: { length: 5 } });
  });

  it("gives a guest that fills a set a gap, and keeps recording the others", async () => {
    await recorder?.stop();
    await runIn(machine("closed"), [process.execPath, "-e", SCANNER]);
    await startRecorder();
    const evicted = async () => warnings.some((text) => text.includes("too many distinct flows"));
    await eventually("the guest is evicted", evicted, Boolean, DEADLINE_MS);
    await call("db", PUBLIC);
    await expectFlows("db", "outboundFlows", [
      "10.30.0.2/32 47/0",
      "198.18.0.0/24 6/5432 answered",
    ]);
    expect(pages.get("db")?.outboundGaps).toEqual([]);
    expect(pages.get("closed")?.outboundGaps).toMatchObject([{ kind: FlowGapKind.SET_FULL }]);
  });
});
