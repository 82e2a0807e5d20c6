/** The table of resets, step by step as the agent drives it. The machine has no Node. */
import type { Tuple } from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { beforeAll, expect, it } from "vitest";
import {
  FIRST_PROBE_PORT,
  RESET_KINDS,
  removalScript,
  resetScript,
  targetScript,
  tupleText,
} from "../../../../packages/host/host-table/src/resets/reset-table.ts";
import { ANSWER_MS } from "../../../support/kernel/calls.ts";
import { ADDRESSES, type Machines } from "../../../support/kernel/guest-lab.ts";
import { WatchedConnections } from "../../../support/kernel/watched-connections.ts";

const VIRTUAL = ["240.0.0.1", "fd5e:956f:5b7e::1"];
const ROUTE = `ip daddr ${VIRTUAL[0]} dnat ip to ${ADDRESSES.far[0]}
  ip6 daddr ${VIRTUAL[1]} dnat ip6 to ${ADDRESSES.far[1]}`;
const TRANSLATIONS = `table inet translations {
  chain host { type nat hook output priority -100; ${ROUTE}; }
  chain others {
    type nat hook prerouting priority -100; ${ROUTE}
    tcp dport 8080 dnat ip to ${ADDRESSES.bridged1[0]}:80
    tcp dport 8080 dnat ip6 to [${ADDRESSES.bridged1[1]}]:80
  }
}`;

/**
 * Does what `sendSyn` does, for each line `4 PORT` or `6 PORT`. The numbers are AF_INET, AF_INET6, SOCK_STREAM
 * with SOCK_NONBLOCK, SOL_SOCKET, SO_PRIORITY and EINPROGRESS.
 */
const PROBE_PROGRAM = String.raw`
  while (<STDIN>) {
    my ($version, $port) = split;
    my $address = $version == 4 ? pack("S n C4 x8", 2, $port, 127, 0, 0, 1) : pack("S n x19 C x4", 10, $port, 1);
    socket(my $socket, unpack("S", $address), 2049, 0) or die "$!\n";
    setsockopt($socket, 1, 12, 0 + $ARGV[0]) or die "$!\n";
    connect($socket, $address) or $! == 115 or die "$!\n";
  }`;

/** Returns the original and the reply tuple in a line of `conntrack -L`. */
function readTuples(line: string): Tuple[] {
  return Array.from(
    line.matchAll(/src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)/g),
    ([, source = "", destination = "", from, to]) => ({
      source,
      sourcePort: Number(from),
      destination,
      destinationPort: Number(to),
    }),
  );
}

export function resetCases(machines: () => Machines): void {
  let links: WatchedConnections;

  beforeAll(async () => {
    const lab = machines();
    links = new WatchedConnections(lab, (await lab.sh("node", "mktemp -d")).trim());
    for (const name of ["node", "far", "bridged1"] as const) await links.serve(name, 80);
    await lab.sh("node", ...ADDRESSES.far.map((via) => `ip route add default via ${via}`));
    await lab.nft("node", TRANSLATIONS);
  });

  it.each([
    ["the host's routed calls", RESET_KINDS.routes, "node", VIRTUAL, 80],
    ["a routed guest's calls", RESET_KINDS.guests, "routed1", VIRTUAL, 80],
    ["a bridged guest's calls", RESET_KINDS.guests, "bridged2", VIRTUAL, 80],
    ["calls to the host", RESET_KINDS.cut, "far", ADDRESSES.node, 80],
    ["calls to a published port", RESET_KINDS.cut, "far", ADDRESSES.node, 8080],
  ] as const)("end %s at both ends", async (_, kind, from, addresses, port) => {
    const lab = machines();
    await lab.sh("node", "conntrack -F");
    const ids: string[] = [];
    for (const address of addresses) ids.push(await links.open(from, address, port));
    const isClient = kind.nearEnd === "client";
    const listings = ["ipv4", "ipv6"].map(
      (family) =>
        `conntrack -L -f ${family} -p tcp --state ESTABLISHED ${isClient ? "--dst-nat" : ""}`,
    );
    const endings = (await lab.sh("node", ...listings)).split("\n").flatMap((line) => {
      const [original, reply] = readTuples(line);
      if (!original || !reply) return [];
      return isClient ? { near: original, far: reply } : { near: reply, far: original };
    });
    expect(endings).toHaveLength(2);
    const lines = `4 ${FIRST_PROBE_PORT}\\n6 ${FIRST_PROBE_PORT + 1}\\n`;
    const probe = `printf '${lines}' | perl -e '${PROBE_PROGRAM}' ${kind.priority}`;

    await lab.nft("node", resetScript(kind, endings, "far"));
    await lab.sh("node", probe);
    await links.expect(ids, { [isClient ? "server" : "client"]: "open reset" });
    await lab.nft("node", targetScript(kind, "near"));
    await eventually(
      "the table records both sockets as closed",
      () => lab.sh("node", probe, ...[4, 6].map((v) => `nft list set ${kind.table} closed${v}`)),
      (listed) => endings.every(({ near }) => listed.includes(tupleText(near))),
      ANSWER_MS,
    );
    await links.expect(ids, { client: "open reset", server: "open reset" });
    await lab.nft("node", removalScript(kind));
  });
}
