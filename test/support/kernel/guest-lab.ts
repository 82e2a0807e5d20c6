/** A host with routed and bridged guests in network namespaces, and single-packet probes. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { NftablesGuestBackend } from "@ringwall/agent";
import { inNetns, Netlab } from "@ringwall/devenv";
import { bodyDigest, type Canonical, content } from "@ringwall/rendered";
import { type BodyManifest, BodyManifestSchema, type WorkloadPolicy } from "@ringwall/wire";
import { runIn } from "./packet-probes.ts";

type GuestTable = Parameters<NftablesGuestBackend["install"]>[0];
type GuestBody = GuestTable["bodies"][number];
type BackendOptions = ConstructorParameters<typeof NftablesGuestBackend>[0];

/** The IPv4 and IPv6 address of each machine. `far` is another host on the node's uplink. */
export const ADDRESSES = {
  node: ["10.1.0.1", "fd01::1"],
  far: ["10.1.0.2", "fd01::2"],
  routed1: ["10.244.0.11", "fd44::11"],
  routed2: ["10.244.0.12", "fd44::12"],
  bridged1: ["10.244.1.11", "fd44:0:0:1::11"],
  bridged2: ["10.244.1.12", "fd44:0:0:1::12"],
} as const;

export type Name = keyof typeof ADDRESSES;
export const GUESTS = ["routed1", "routed2", "bridged1", "bridged2"] as const;
export const NETWORKS = ["10.244.0.0/23", "fd44::/63"];
/** The node's addresses on the guests' bridge. */
export const BRIDGE = ["10.244.1.1", "fd44:0:0:1::1"] as const;

/** One packet in each address family. Addresses are given as a pair, IPv4 first. */
export interface Probe {
  readonly from: Name;
  readonly to: Name;
  /** Default: 80. */
  readonly port?: number;
  /** Default: UDP. */
  readonly isTcp?: boolean;
  /** Default: a port that no earlier probe used. */
  readonly sourcePort?: number;
  /** The datagram, in hexadecimal. Default: one byte. */
  readonly payload?: string;
  /** The source addresses, forged or not. Default: those of `from`. An empty one skips its family. */
  readonly source?: readonly string[];
  /** The dialled addresses. Default: those of `to`. */
  readonly dial?: readonly string[];
}

/** Sends each line as a datagram or a SYN. 19 and 75 are IP_TRANSPARENT and IPV6_TRANSPARENT. */
const SEND = `
  use Socket qw(:DEFAULT inet_pton pack_sockaddr_in6); use IO::Handle;
  while (<STDIN>) {
    my ($from, $sport, $to, $port, $kind, $hex) = split;
    my $v6 = $to =~ /:/;
    my $at = sub {
      my ($ip, $scope) = split /%/, $_[0];
      $v6 ? pack_sockaddr_in6($_[1], inet_pton(AF_INET6, $ip), $scope // 0)
        : pack_sockaddr_in($_[1], inet_aton($ip))
    };
    socket(my $s, $v6 ? AF_INET6 : AF_INET, $kind eq "tcp" ? SOCK_STREAM : SOCK_DGRAM, 0) or die $!;
    setsockopt($s, $v6 ? 41 : 0, $v6 ? 75 : 19, 1) or die "transparent: $!";
    setsockopt($s, SOL_SOCKET, SO_BROADCAST, 1);
    bind($s, $at->($from, $sport)) or die "bind $from: $!";
    $s->blocking(0);
    my $ok = $kind eq "tcp" ? connect($s, $at->($to, $port)) : send($s, pack("H*", $hex || "78"), 0, $at->($to, $port));
    $ok or $!{EINPROGRESS} or $!{EPERM} or die "send to $to: $!";
  }
`;

/** Records the ports of packets that passed every other chain, and drops them so nothing replies. */
const OBSERVER = `table inet observer {
  set seen { typeof meta nfproto . th sport . th dport; flags dynamic; }
  chain arrived {
    type filter hook input priority 1000
    meta l4proto { 6, 17 } th dport != 4789 add @seen { meta nfproto . th sport . th dport } drop
  }
}`;

/** Probes that should arrive are sent again for this long: they may wait for neighbour discovery. */
const RETRY_MS = 30_000;

/** Returns the guest body of a policy. The backends of 0.8.0 and older also need its manifest. */
export function guestBody(
  policy: Canonical<WorkloadPolicy>,
): GuestBody & { readonly manifest: BodyManifest } {
  const { digest, objects } = content(policy);
  const manifest = fromBinary(BodyManifestSchema, objects.get(digest) ?? new Uint8Array());
  return { digest: bodyDigest(policy), manifest, policy };
}

/** Returns the addresses of a machine as peers of a rule. */
export function peersOf(...names: readonly Name[]): string[] {
  return names.flatMap((name) => [`${ADDRESSES[name][0]}/32`, `${ADDRESSES[name][1]}/128`]);
}

/** The rules of some guests. */
export type GuestRules = Partial<Record<Name, Canonical<WorkloadPolicy> | "open" | "closed">>;

/** Builds a table that binds both addresses of each guest. */
export function tableOf(guests: GuestRules, closesUnbound = true): GuestTable {
  const bindings = GUESTS.flatMap((workload) => {
    const given = guests[workload];
    if (given === undefined) return [];
    const rules = typeof given === "string" ? given : guestBody(given);
    return ADDRESSES[workload].map((address) => [address, { workload, rules }] as const);
  });
  return { bindings: new Map(bindings), bodies: [], networks: NETWORKS, closesUnbound };
}

/** The lab. The interfaces of routed guests on the node have the guests' names. */
export class GuestLab implements AsyncDisposable {
  readonly directory: string;
  readonly #lab: Netlab;
  readonly #backends: NftablesGuestBackend[] = [];
  #nextPort = 20_000;

  private constructor(lab: Netlab, directory: string) {
    this.#lab = lab;
    this.directory = directory;
  }

  /** `tag` makes the names of the namespaces unique. */
  static async open(tag: string): Promise<GuestLab> {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-guests-"));
    const lab = new GuestLab(await Netlab.open(tag), directory);
    await lab.#build();
    return lab;
  }

  netns(name: Name): string {
    return this.#lab.hosts.get(name)?.netns ?? name;
  }

  /** Runs shell commands on a machine, and stops at the first that fails. */
  sh(name: Name, ...lines: readonly string[]): Promise<string> {
    return runIn(this.netns(name), ["sh", "-ec", lines.join("\n")]);
  }

  /** Runs an nft script on a machine. */
  nft(name: Name, script: string): Promise<string> {
    return runIn(this.netns(name), ["nft", "-f", "-"], script);
  }

  /** Creates a backend for the node, as a newly started agent does. */
  backend(options: Partial<BackendOptions> = {}): NftablesGuestBackend {
    const netns = this.netns("node");
    const backend = new NftablesGuestBackend({
      directory: this.directory,
      nft: inNetns(netns, ["nft"]),
      logPerSecond: 0,
      readHostFile: (path) => runIn(netns, ["cat", path]).catch(() => undefined),
      ...options,
    });
    this.#backends.push(backend);
    return backend;
  }

  /** Sends the probes, and returns one line for each packet that did not do what was expected. */
  async unexpected(passing: readonly Probe[], dropped: readonly Probe[] = []): Promise<string[]> {
    const packets = [
      ...dropped.flatMap((probe) => this.#packetsOf(probe, false)),
      ...passing.flatMap((probe) => this.#packetsOf(probe, true)),
    ];
    const seen = new Set<string>();
    const receivers = [...new Set(packets.map(({ to }) => to))];
    let pending = packets;
    const deadline = performance.now() + RETRY_MS;
    while (pending.length > 0 && performance.now() < deadline) {
      for (const key of await this.send(pending, receivers)) seen.add(key);
      pending = packets.filter(({ key, passes }) => passes && !seen.has(key));
    }
    return packets
      .filter(({ key, passes }) => seen.has(key) !== passes)
      .map(
        ({ from, to, line, passes }) => `${from} to ${to} ${passes ? "lost" : "leaked"}: ${line}`,
      );
  }

  /**
   * Sends each line, `SOURCE PORT DESTINATION PORT tcp|udp [PAYLOAD]`, once. Returns what has arrived at the
   * receivers since the last call, as `MACHINE ipv4 . SOURCE_PORT . PORT`.
   */
  async send(
    packets: readonly { readonly from: Name; readonly line: string }[],
    receivers: readonly Name[],
  ): Promise<string[]> {
    const sending = [...new Set(packets.map(({ from }) => from))].map((name) => {
      const lines = packets.filter(({ from }) => from === name).map(({ line }) => `${line}\n`);
      return runIn(this.netns(name), ["perl", "-e", SEND], lines.join(""));
    });
    await Promise.all(sending);
    const reading = receivers.map(async (name) => {
      const set = "set inet observer seen";
      const listed = await this.sh(name, `nft list ${set}`, `nft flush ${set}`);
      return Array.from(listed.matchAll(/ipv\d \. \d+ \. \d+/g), ([key]) => `${name} ${key}`);
    });
    return (await Promise.all(reading)).flat();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const backend of this.#backends) backend.close();
    await this.#lab[Symbol.asyncDispose]();
    await rm(this.directory, { recursive: true, force: true });
  }

  #packetsOf(probe: Probe, passes: boolean) {
    const { from, to, port = 80, source = ADDRESSES[from], dial = ADDRESSES[to] } = probe;
    const sourcePort = probe.sourcePort ?? this.#nextPort++;
    const kind = probe.isTcp === true ? "tcp" : "udp";
    return ["ipv4", "ipv6"].flatMap((family, at) => {
      const line =
        `${source[at]} ${sourcePort} ${dial[at]} ${port} ${kind} ${probe.payload ?? ""}`.trim();
      const key = `${to} ${family} . ${sourcePort} . ${port}`;
      return source[at] === "" ? [] : [{ from, to, passes, line, key }];
    });
  }

  async #build(): Promise<void> {
    for (const name of ["node", "far"] as const) {
      await this.#lab.addHost(name, [`${ADDRESSES[name][0]}/24`, `${ADDRESSES[name][1]}/64`]);
    }
    for (const name of GUESTS) await this.#lab.addHost(name, []);
    await connectGuests(this);
    await Promise.all(
      ["node" as const, "far" as const, ...GUESTS].map((n) => this.nft(n, OBSERVER)),
    );
  }
}

/** The lab's machines, on this kernel or in a virtual machine. */
export type Machines = Pick<GuestLab, "netns" | "sh" | "nft">;

/** Attaches the guests to the node. The node and `far` must already share a link. */
export async function connectGuests(lab: Machines): Promise<void> {
  const noDad = "echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad";
  const noRpFilter = "echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter";
  await Promise.all(GUESTS.map((name) => lab.sh(name, noDad, noRpFilter)));
  await lab.sh(
    "node",
    noDad,
    noRpFilter,
    "echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding",
    "echo 1 | tee /proc/sys/net/bridge/bridge-nf-call-ip*tables",
    "ip link add cni0 up type bridge forward_delay 0 mcast_snooping 0",
    `ip addr add ${BRIDGE[0]}/24 dev cni0; ip addr add ${BRIDGE[1]}/64 dev cni0`,
    ...GUESTS.flatMap((name) => [
      `ip link add ${name} up type veth peer name eth0 netns ${lab.netns(name)}`,
      ...(name.startsWith("bridged")
        ? [`ip link set ${name} master cni0`, `bridge link set dev ${name} hairpin on`]
        : [
            `ip addr add 10.244.0.1/32 dev ${name}; ip addr add fe80::1/64 dev ${name}`,
            ...ADDRESSES[name].map((address) => `ip route add ${address} dev ${name}`),
          ]),
    ]),
  );
  await Promise.all(GUESTS.map((name) => configureGuest(lab, name)));
  const routes = NETWORKS.map((network, at) => `ip route add ${network} via ${ADDRESSES.node[at]}`);
  await lab.sh("far", noRpFilter, ...routes);
}

function configureGuest(lab: Machines, name: Name): Promise<string> {
  const [v4, v6] = ADDRESSES[name];
  const isBridged = name.startsWith("bridged");
  const [gateway4, gateway6] = isBridged ? BRIDGE : ["10.244.0.1", "fe80::1"];
  return lab.sh(
    name,
    "ip link set eth0 up",
    `ip addr add ${v4}/${isBridged ? 24 : 32} dev eth0`,
    `ip addr add ${v6}/${isBridged ? 64 : 128} dev eth0`,
    `ip route add default via ${gateway4} dev eth0 onlink`,
    `ip -6 route add default via ${gateway6} dev eth0`,
  );
}
