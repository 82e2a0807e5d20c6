/** A DNS cache on the node whose packets are untracked, as those of NodeLocal DNS are. */
import { beforeAll, expect, it } from "vitest";
import { type Call, expectCalls, serve } from "./echo-calls.ts";
import { ADDRESSES, GUESTS, type Machines, type Name, peersOf } from "./guest-lab.ts";
import { allowingOnly, loadNode, recordedPorts } from "./node-tables.ts";

const CACHE = ["169.254.20.10", "fd53::10"] as const;
const CACHE_PEERS = [`${CACHE[0]}/32`, `${CACHE[1]}/128`];

const notrack = (end: "s" | "d") =>
  ["ip", "ip6"]
    .map((ip, at) => `${ip} ${end}addr ${CACHE[at]} th ${end}port 53 notrack;`)
    .join(" ");

/** Also counts the cache's packets that have passed all of Ringwall's chains. */
const NOTRACK = `table inet cache {
  counter left { }
  chain arriving { type filter hook prerouting priority raw; ${notrack("d")} }
  chain sent { type filter hook output priority raw; ${notrack("s")} ${notrack("d")} }
  chain leaving { type filter hook postrouting priority 1000; th dport 9 counter name left; }
}`;

/** Sends a datagram or a SYN from the cache's address and port to port 9. */
const SEND = `use Socket; use IO::Handle; my ($kind, $to) = @ARGV;
  socket(my $s, AF_INET, $kind eq "tcp" ? SOCK_STREAM : SOCK_DGRAM, 0);
  setsockopt($s, SOL_SOCKET, SO_REUSEADDR, 1);
  bind($s, pack_sockaddr_in(53, inet_aton("${CACHE[0]}"))) or die $!;
  $s->blocking(0);
  connect($s, pack_sockaddr_in(9, inet_aton($to)));
  send($s, "x", 0) if $kind eq "udp";`;

const query = (from: Name): Call => [from, CACHE, 53];

/** Defines the tests. `machines` returns a lab without tables. */
export function nodeLocalDnsCases(machines: () => Machines): void {
  let lab: Machines;
  let stopCache: () => Promise<unknown>;

  beforeAll(async () => {
    lab = machines();
    await lab.sh("node", ...CACHE.map((address) => `ip addr add ${address} dev lo`));
    await lab.sh("far", ...CACHE.map((to, at) => `ip route add ${to} via ${ADDRESSES.node[at]}`));
    await lab.nft("node", NOTRACK);
    stopCache = await serve(lab, "node", CACHE, [53]);
    await expectCalls(lab, [...GUESTS.map(query), query("far")]);
    const client = allowingOnly(["out", 53, CACHE_PEERS]);
    await loadNode(lab, allowingOnly(["in", 53, peersOf(...GUESTS)]), {
      routed1: client,
      bridged1: client,
      routed2: allowingOnly(),
      bridged2: "open",
    });
  });

  it("answers the queries that both the pod's and the node's policy allow", async () => {
    const allowed = (["routed1", "bridged1", "bridged2", "node"] as const).map(query);
    await expectCalls(lab, allowed, [query("routed2"), query("far")]);
    const denied = await lab.nft("node", "list chain inet ringwall_guests denied_inbound_enforced");
    expect(denied).toContain("packets 0 ");
  });

  it("records the queries as flows, but not the answers", async () => {
    expect(await recordedPorts(lab, "ringwall_seen", "near?_ports")).toEqual([53]);
    expect(await recordedPorts(lab, "ringwall_seen_out", "near?_ports")).toEqual([]);
    expect(await recordedPorts(lab, "ringwall_seen_guests", "inbound?_near")).toEqual([]);
  });

  it("lets nothing else out of the cache's port", async () => {
    await stopCache();
    const send = (kind: string, to: Name) =>
      lab.sh(
        "node",
        `perl -e '${SEND}' ${kind} ${ADDRESSES[to][0]}`,
        "nft list counter inet cache left",
      );
    expect(await send("udp", "far")).toContain("packets 0 ");
    expect(await send("tcp", "routed1")).toContain("packets 0 ");
    expect(await send("udp", "routed1")).toContain("packets 1 ");
  });
}
