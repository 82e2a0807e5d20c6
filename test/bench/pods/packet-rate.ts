/**
 * Measures the packet rate of one TCP connection, and the rate of new ones, in network namespaces: between pods
 * on two nodes, between VMs on two hosts, and between two hosts. One process holds all sockets and sends a
 * byte back and forth, so no packet waits for the scheduler.
 */
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { inNetns, Netlab } from "@ringwall/devenv";
import { openNode } from "../../support/kernel/checkout-node.ts";
import { guestBody } from "../../support/kernel/guest-lab.ts";
import { allowingOnly } from "../../support/kernel/node-tables.ts";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { percentiles } from "../../support/timing.ts";
import { report } from "../harness.ts";

const ROUNDS = 301;
const ROUND_TRIPS = 100;
const CONNECTIONS = 25;
const SETNS = process.arch === "arm64" ? 268 : 308;
const PORT = 8081;
const SIDES = [1, 2] as const;
const PODS = ["10.244.0.0/16", "10.1.0.0/24"];
const POLICY = allowingOnly(["in", PORT, PODS], ["out", PORT, PODS]);

const NETWORKS = ["routed", "bridged", "VMs", "hosts"] as const;
type Network = (typeof NETWORKS)[number];

/** Stands in for kube-proxy, so that conntrack and NAT also run without Ringwall. */
const KUBE_PROXY = `table inet proxy {
  chain services { type nat hook prerouting priority -100; ip daddr 10.96.0.1 dnat ip to 10.1.0.1; }
}`;

/** Listens, and passes the socket on to the command in its arguments. */
const LISTEN = `
  use Socket; $^F = 99;
  socket(my $s, AF_INET, SOCK_STREAM, 0) or die $!;
  bind($s, pack_sockaddr_in(${PORT}, INADDR_ANY)) && listen($s, 1) or die $!;
  exec @ARGV, fileno($s);
`;

/** Connects to that socket, and passes on both ends, the listener, its own namespace and the address. */
const CONNECT = `
  use Socket; $^F = 99; alarm 300;
  my $address = shift;
  open(my $listener, "+<&=", pop) or die $!;
  open(my $namespace, "<", "/proc/self/ns/net") or die $!;
  socket(my $client, AF_INET, SOCK_STREAM, 0) or die $!;
  connect($client, pack_sockaddr_in(${PORT}, inet_aton($address))) or die $!;
  accept(my $server, $listener) or die $!;
  exec @ARGV, join ",", $address, map { fileno $_ } $client, $server, $listener, $namespace;
`;

/** Prints one line for each round, with each lab's packets and new connections per second. A byte acknowledges the one before. */
const EXCHANGE = `
  use Socket; use Time::HiRes "time";
  sub connections {
    my ($listener, $namespace, $to, $count) = @_;
    syscall(${SETNS}, $namespace, 0) == 0 or die $!;
    my $began = time;
    for (1 .. $count) {
      socket(my $client, AF_INET, SOCK_STREAM, 0) or die $!;
      connect($client, $to) && accept(my $server, $listener) or die $!;
      setsockopt($client, SOL_SOCKET, SO_LINGER, pack("ii", 1, 0)) && close($client) or die $!;
    }
    $count / (time - $began);
  }
  sub rate {
    my ($client, $server, $trips) = @_;
    my $began = time;
    for (1 .. $trips) {
      syswrite($client, "x") && sysread($server, my $byte, 1) or die $!;
      syswrite($server, "x") && sysread($client, my $reply, 1) or die $!;
    }
    2 * $trips / (time - $began);
  }
  my @labs = map {
    my ($address, @fds) = split /,/;
    my @sockets = map { open(my $s, "+<&=", $_) or die $!; $s } @fds[0 .. 2];
    [@sockets, 0 + $fds[3], pack_sockaddr_in(${PORT}, inet_aton($address))];
  } @ARGV;
  for (1 .. ${ROUNDS}) {
    my @packets = map { rate(@$_[0, 1], 10); rate(@$_[0, 1], ${ROUND_TRIPS}) } @labs;
    my @opened = map { connections(@$_[2 .. 4], 5); connections(@$_[2 .. 4], ${CONNECTIONS}) } @labs;
    print "@packets @opened\\n";
  }
`;

/**
 * Reports each checkout's rate as a share of the rate without Ringwall. Each has a lab of its own, and
 * their rounds alternate. `baseline` is the root of another checkout.
 */
export async function measurePacketRate(baseline: string | undefined): Promise<void> {
  const checkouts = Object.entries({ current: ROOT, ...(baseline && { baseline }) });
  for (const network of NETWORKS) {
    await using stack = new AsyncDisposableStack();
    const labs: Netlab[] = [];
    for (const root of [undefined, ...checkouts.map(([, each]) => each)]) {
      const lab = stack.use(await Netlab.open(`r${labs.length}`));
      await buildNodes(lab, network);
      if (root !== undefined) await enforce(lab, root, network, stack);
      labs.push(lab);
    }
    const lines = await exchange(labs, network);
    for (const [part, name] of ["packet rate", "new connections"].entries()) {
      const rounds = lines.map((rates) => rates.slice(part * labs.length));
      const median = (figure: (rates: number[]) => number | undefined) =>
        percentiles(rounds.map((rates) => figure(rates) ?? 0)).p50;
      for (const [at, [checkout]] of checkouts.entries()) {
        report({
          bench: "pods",
          case: `${name}, ${network}`,
          checkout,
          unit: "per second",
          p50: Math.round(median((rates) => rates[at + 1])),
          samples: ROUNDS,
          baseline: Math.round(median(([unfiltered]) => unfiltered)),
          ratio: Number(median((rates) => (rates[at + 1] ?? 0) / (rates[0] ?? 0)).toFixed(3)),
        });
      }
    }
  }
}

function hasPods(network: Network): boolean {
  return network === "routed" || network === "bridged";
}

function podAddress(side: number): string {
  return `10.244.${side}.11`;
}

function netnsOf(lab: Netlab, name: string): string {
  return lab.hosts.get(name)?.netns ?? name;
}

async function buildNodes(lab: Netlab, network: Network): Promise<void> {
  const sh = (name: string, ...lines: readonly string[]) =>
    runIn(netnsOf(lab, name), ["sh", "-ec", lines.join("\n")]);
  for (const name of SIDES.flatMap((side) => [`node${side}`, `pod${side}`]))
    await lab.addHost(name, []);
  await sh("node1", `ip link add eth0 type veth peer name eth0 netns ${netnsOf(lab, "node2")}`);
  for (const side of SIDES) {
    const gateway = `10.244.${side}.1`;
    await sh(
      `node${side}`,
      "echo 1 > /proc/sys/net/ipv4/ip_forward",
      `ip addr add 10.1.0.${side}/24 dev eth0; ip link set eth0 up`,
      `ip route add default via 10.1.0.${3 - side}`,
      `ip link add pod up type veth peer name eth0 netns ${netnsOf(lab, `pod${side}`)}`,
      ...(network !== "bridged"
        ? [`ip addr add ${gateway}/32 dev pod; ip route add ${podAddress(side)} dev pod`]
        : [
            "echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables",
            "ip link add cni0 up type bridge forward_delay 0; ip link set pod master cni0",
            `ip addr add ${gateway}/24 dev cni0`,
          ]),
    );
    if (hasPods(network)) await runIn(netnsOf(lab, `node${side}`), ["nft", "-f", "-"], KUBE_PROXY);
    await sh(
      `pod${side}`,
      `ip addr add ${podAddress(side)}/24 dev eth0; ip link set eth0 up`,
      `ip route add default via ${gateway}`,
    );
  }
}

async function enforce(
  lab: Netlab,
  root: string,
  network: Network,
  stack: AsyncDisposableStack,
): Promise<void> {
  for (const side of SIDES) {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-rate-"));
    stack.defer(() => rm(directory, { recursive: true, force: true }));
    const isNode = hasPods(network);
    const pod = {
      workload: `pod${side}`,
      ...(isNode && { instance: "uid" }),
      rules: guestBody(POLICY),
    };
    const guests = {
      bindings: new Map(network === "hosts" ? [] : [[podAddress(side), pod]]),
      bodies: [],
      networks: [`10.244.${side}.0/24`],
      closesUnbound: true,
    };
    const netns = netnsOf(lab, `node${side}`);
    const node = stack.use(
      await openNode({ root, netns, directory, policy: POLICY, guests, isNode }),
    );
    node.watch();
    await node.loadAll();
  }
}

/** Returns the rates of each round, in the order of the labs. */
async function exchange(labs: readonly Netlab[], network: Network): Promise<number[][]> {
  const [end, address] = network === "hosts" ? ["node", "10.1.0.2"] : ["pod", podAddress(2)];
  const [program = "ip", ...args] = labs.flatMap((lab) => [
    ...inNetns(netnsOf(lab, `${end}2`), ["perl", "-e", LISTEN]),
    ...inNetns(netnsOf(lab, `${end}1`), ["perl", "-e", CONNECT, address]),
  ]);
  const { stdout } = await promisify(execFile)(program, [...args, "perl", "-e", EXCHANGE]);
  return stdout
    .trim()
    .split("\n")
    .map((line) => line.split(" ").map(Number));
}
