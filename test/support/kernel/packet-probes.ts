/** Sends single packets of any protocol between network namespaces and reports which arrived. */
import { inNetns, runTool } from "@ringwall/devenv";
import { describeProbe, type PacketProbe } from "../agreement/probes.ts";
import { payloadOf } from "./packet-payloads.ts";

/** Marks probes, so that the observer leaves other traffic alone. */
const DSCP = 3;
/** Attempts for probes that should arrive. The first may wait for neighbour discovery. */
const ATTEMPTS = 5;

/**
 * Node has no raw sockets. Each line is one packet. A send fails with EPERM if an output chain drops
 * the packet. The numbers are Linux's IPPROTO_IP, IP_TOS and IP_TTL, and their IPv6 counterparts.
 */
const SEND = `
  use Socket qw(:DEFAULT inet_pton pack_sockaddr_in6);
  while (<STDIN>) {
    my ($from, $to, $protocol, $ttl, $hex) = split;
    my $v6 = $to =~ /:/;
    my $at = sub {
      $v6 ? pack_sockaddr_in6(0, inet_pton(AF_INET6, $_[0])) : pack_sockaddr_in(0, inet_aton($_[0]))
    };
    my ($level, $class, $hops) = $v6 ? (41, 67, 16) : (0, 1, 2);
    socket(my $raw, $v6 ? AF_INET6 : AF_INET, SOCK_RAW, $protocol) or die "socket: $!";
    setsockopt($raw, $level, $class, pack("i", ${DSCP << 2})) or die "traffic class: $!";
    setsockopt($raw, $level, $hops, pack("i", $ttl)) or die "hop limit: $!";
    bind($raw, $at->($from)) or die "bind $from: $!";
    send($raw, pack("H*", $hex), 0, $at->($to)) or $!{EPERM} or die "send: $!";
  }
`;

/**
 * Records the probes that passed every other input chain, and drops them so that nothing replies.
 * Sent and received probes get separate conntrack zones. Otherwise a probe of a protocol without
 * ports would count as the reply to the one in the opposite direction.
 */
const OBSERVER = `
  add table inet observer
  delete table inet observer
  table inet observer {
    set seen4 { typeof ip saddr . ip daddr . ip ttl; flags dynamic; }
    set seen6 { typeof ip6 saddr . ip6 daddr . ip6 hoplimit; flags dynamic; }
    chain sent {
      type filter hook output priority raw
      ip dscp ${DSCP} ct zone set 1
      ip6 dscp ${DSCP} ct zone set 1
    }
    chain received {
      type filter hook prerouting priority raw
      ip dscp ${DSCP} ct zone set 2
      ip6 dscp ${DSCP} ct zone set 2
    }
    chain arrived {
      type filter hook input priority 1000
      ip dscp ${DSCP} add @seen4 { ip saddr . ip daddr . ip ttl } drop
      ip6 dscp ${DSCP} add @seen6 { ip6 saddr . ip6 daddr . ip6 hoplimit } drop
    }
  }
`;

/**
 * Sends the probes and returns one line for each that contradicts `shouldArrive`. `namespaces` maps
 * each machine to its network namespace. Probes that should arrive are sent again if they are late.
 */
export async function findUnexpected(
  namespaces: ReadonlyMap<string, string>,
  probes: readonly PacketProbe[],
  shouldArrive: (probe: PacketProbe) => boolean,
): Promise<string[]> {
  // Between two addresses, the hop limit identifies a probe.
  const kinds = [...new Set(probes.map(({ protocol, port }) => `${protocol} ${port}`))];
  const ttlOf = ({ protocol, port }: PacketProbe) => 1 + kinds.indexOf(`${protocol} ${port}`);
  const lineOf = (probe: PacketProbe) => {
    const payload = payloadOf(probe).toString("hex");
    return `${probe.source} ${probe.destination} ${probe.protocol} ${ttlOf(probe)} ${payload}\n`;
  };
  const inAll = (command: readonly string[], inputOf: (machine: string) => string = () => "") =>
    Promise.all(
      Array.from(namespaces, ([machine, netns]) => runIn(netns, command, inputOf(machine))),
    );
  await inAll(["nft", "-f", "-"], () => OBSERVER);
  let arrived = new Set<PacketProbe>();
  let pending = probes;
  for (let attempt = 0; attempt < ATTEMPTS && pending.length > 0; attempt++) {
    await inAll(["perl", "-e", SEND], (machine) =>
      pending
        .filter(({ from }) => from === machine)
        .map(lineOf)
        .join(""),
    );
    const listed = await inAll(["nft", "list", "table", "inet", "observer"]);
    const seen = new Set(listed.join().match(/[\da-f.:]+ \. [\da-f.:]+ \. \d+/g));
    arrived = new Set(
      probes.filter((each) => seen.has(`${each.source} . ${each.destination} . ${ttlOf(each)}`)),
    );
    pending = probes.filter((each) => !arrived.has(each) && shouldArrive(each));
  }
  return probes
    .filter((each) => arrived.has(each) !== shouldArrive(each))
    .map(
      (each) =>
        `${describeProbe(each)}: ${arrived.has(each) ? "arrived" : "was dropped"} unexpectedly`,
    );
}

/** Runs a command in a network namespace and returns its output. */
export function runIn(netns: string, command: readonly string[], input = ""): Promise<string> {
  const [ip = "ip", ...args] = inNetns(netns, command);
  return runTool(ip, args, input);
}
