/**
 * Measures the packet rate of one TCP connection between pods on two nodes, in network namespaces. One
 * process holds all sockets and sends a byte back and forth, so no packet waits for the scheduler.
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
const PORT = 8081;
const SIDES = [1, 2] as const;
const PODS = ["10.244.0.0/16"];
const POLICY = allowingOnly(["in", PORT, PODS], ["out", PORT, PODS]);

type Network = "routed" | "bridged";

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

/** Connects to that socket, and passes on both ends in its place. */
const CONNECT = `
  use Socket; $^F = 99; alarm 300;
  open(my $listener, "+<&=", pop) or die $!;
  socket(my $client, AF_INET, SOCK_STREAM, 0) or die $!;
  connect($client, pack_sockaddr_in(${PORT}, inet_aton("${podAddress(2)}"))) or die $!;
  accept(my $server, $listener) or die $!;
  exec @ARGV, fileno($client) . "," . fileno($server);
`;

/** Prints one line for each round, with each connection's packets per second. A byte acknowledges the one before. */
const EXCHANGE = `
  use Time::HiRes "time";
  sub rate {
    my ($client, $server, $trips) = @_;
    my $began = time;
    for (1 .. $trips) {
      syswrite($client, "x") && sysread($server, my $byte, 1) or die $!;
      syswrite($server, "x") && sysread($client, my $reply, 1) or die $!;
    }
    2 * $trips / (time - $began);
  }
  my @pairs = map { [map { open(my $s, "+<&=", $_) or die $!; $s } split /,/] } @ARGV;
  print join(" ", map { rate(@$_, 10); rate(@$_, ${ROUND_TRIPS}) } @pairs), "\\n" for 1 .. ${ROUNDS};
`;

/**
 * Reports each checkout's rate as a share of the rate without Ringwall. Each has a lab of its own, and
 * their rounds alternate. `baseline` is the root of another checkout.
 */
export async function measurePacketRate(baseline: string | undefined): Promise<void> {
  const checkouts = Object.entries({ current: ROOT, ...(baseline && { baseline }) });
  for (const network of ["routed", "bridged"] as const) {
    await using stack = new AsyncDisposableStack();
    const labs: Netlab[] = [];
    for (const root of [undefined, ...checkouts.map(([, each]) => each)]) {
      const lab = stack.use(await Netlab.open(`r${labs.length}`));
      await buildNodes(lab, network);
      if (root !== undefined) await enforce(lab, root);
      labs.push(lab);
    }
    const rounds = await exchange(labs);
    const median = (figure: (rates: number[]) => number | undefined) =>
      percentiles(rounds.map((rates) => figure(rates) ?? 0)).p50;
    for (const [at, [checkout]] of checkouts.entries()) {
      report({
        bench: "pods",
        case: `packet rate, ${network}`,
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
      ...(network === "routed"
        ? [`ip addr add ${gateway}/32 dev pod; ip route add ${podAddress(side)} dev pod`]
        : [
            "echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables",
            "ip link add cni0 up type bridge forward_delay 0; ip link set pod master cni0",
            `ip addr add ${gateway}/24 dev cni0`,
          ]),
    );
    await runIn(netnsOf(lab, `node${side}`), ["nft", "-f", "-"], KUBE_PROXY);
    await sh(
      `pod${side}`,
      `ip addr add ${podAddress(side)}/24 dev eth0; ip link set eth0 up`,
      `ip route add default via ${gateway}`,
    );
  }
}

async function enforce(lab: Netlab, root: string): Promise<void> {
  for (const side of SIDES) {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-rate-"));
    const pod = { workload: `pod${side}`, instance: "uid", rules: guestBody(POLICY) };
    const guests = {
      bindings: new Map([[podAddress(side), pod]]),
      bodies: [],
      networks: [`10.244.${side}.0/24`],
      closesUnbound: true,
    };
    const netns = netnsOf(lab, `node${side}`);
    try {
      using node = await openNode({ root, netns, directory, policy: POLICY, guests });
      await node.loadAll();
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  }
}

/** Returns the rates of each round, in the order of the labs. */
async function exchange(labs: readonly Netlab[]): Promise<number[][]> {
  const [program = "ip", ...args] = labs.flatMap((lab) => [
    ...inNetns(netnsOf(lab, "pod2"), ["perl", "-e", LISTEN]),
    ...inNetns(netnsOf(lab, "pod1"), ["perl", "-e", CONNECT]),
  ]);
  const { stdout } = await promisify(execFile)(program, [...args, "perl", "-e", EXCHANGE]);
  return stdout
    .trim()
    .split("\n")
    .map((line) => line.split(" ").map(Number));
}
