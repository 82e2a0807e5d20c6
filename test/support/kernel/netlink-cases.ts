/** The agent's other requests to a kernel. Like the batch cases, these also run in virtual machines. */
import assert from "node:assert/strict";
import { runProgram } from "@ringwall/basics/run-program";
import {
  ignoreLinkLocal,
  listLinks,
  listNeighbours,
  NetworkReader,
  solicit,
  turnOnHairpin,
} from "@ringwall/host-network";
import { netnsOf, sendSyn } from "@ringwall/netlink";
import { CONNTRACK_STATUS, Conntrack, HOST_LABELS, hasLabel } from "@ringwall/nftables";

async function sh(nft: readonly string[], ...lines: readonly string[]): Promise<string> {
  const [binary = "sh", ...args] = [...nft.slice(0, -1), "sh", "-e"];
  const { ok, output, errorText } = await runProgram(binary, args, lines.join("\n"), 120_000);
  assert(ok, errorText);
  return output;
}

export async function changesConnections(nft: readonly string[]): Promise<void> {
  const conntrack = new Conntrack(nft);
  const insert = (entry: string) => `conntrack -I -t 600 ${entry}`;
  await sh(
    nft,
    insert("-p tcp -s 10.7.0.1 -d 10.7.0.2 --sport 1 --dport 2 --state ESTABLISHED -u SEEN_REPLY"),
    insert("-p tcp -s fd07::1 -d fd07::2 --sport 1 --dport 2 --state ESTABLISHED"),
    insert("-p udp -s 10.7.0.1 -d 10.7.0.2 --sport 1 --dport 2"),
    insert("-p icmp -s 10.7.0.1 -d 10.7.0.2 --icmp-type 8 --icmp-code 0 --icmp-id 5"),
    insert("-p udp -s 10.7.0.9 -d 10.7.0.2 --sport 1 --dport 2"),
  );
  const list = (filter = {}) =>
    conntrack.list(filter, ({ original }) => /^(10\.7\.0\.|fd07::)1$/.test(original.source));
  assert.equal((await list({ status: CONNTRACK_STATUS.seenReply })).length, 1);
  const entries = await list();
  assert.equal(entries.length, 4);
  // The second deletion of each finds nothing.
  await conntrack.delete([...entries, ...entries]);
  assert.deepEqual(await list(), []);
  assert.match(await sh(nft, "conntrack -D -s 10.7.0.9"), /^udp /);
  await removesLabels(nft, conntrack);
}

async function removesLabels(nft: readonly string[], conntrack: Conntrack): Promise<void> {
  const { inbound, outbound } = HOST_LABELS;
  const rules = [inbound, outbound].map(({ set }) => `udp dport 77 ${set};`).join(" ");
  await sh(
    nft,
    "ip link set lo up",
    `nft 'table inet labels { chain c { type filter hook output priority 0; ${rules} }; }'`,
    `'${process.execPath}' -e 'const s = dgram.createSocket("udp4"); s.send("", 77, () => s.close())'`,
  );
  const list = () => conntrack.list({}, ({ original }) => original.destinationPort === 77);
  await conntrack.unlabel(await list(), [inbound]);
  const labels = (await list()).map((entry) =>
    [inbound, outbound].map((each) => hasLabel(entry, each)),
  );
  assert.deepEqual(labels, [[false, true]]);
  await sh(nft, "nft delete table inet labels");
}

export async function changesLinks(nft: readonly string[]): Promise<void> {
  const netns = netnsOf(nft);
  await sh(
    nft,
    "ip link add nlbr up type bridge",
    "ip link add nlport up master nlbr type veth peer name nlguest",
    "ip link set nlguest up",
    "ip route add 10.8.0.0/24 dev nlbr",
    "ip route add 10.9.0.0/24 dev nlbr table 7",
  );
  const linkOf = async (name: string) =>
    (await listLinks(netns)).find((each) => each.name === name) ?? assert.fail(name);
  await ignoreLinkLocal(netns, await linkOf("nlbr"));
  await turnOnHairpin(netns, [await linkOf("nlport")]);
  assert.match(await sh(nft, "ip -details link"), /no_linklocal_learn 1.*hairpin on/s);
  assert((await linkOf("nlbr")).ignoresLinkLocal && (await linkOf("nlport")).isHairpin);
  const reader = new NetworkReader({ netns });
  const devices = async (read: "read" | "survey") => {
    const { routes } = await reader[read]();
    return ["10.8.0.1", "10.9.0.1"].map((address) => routes.lookUp(address)?.device);
  };
  assert.deepEqual(await devices("read"), ["nlbr", undefined]);
  assert.deepEqual(await devices("survey"), ["nlbr", "nlbr"]);
  await solicit(netns, [{ address: "10.8.0.1", device: "nlbr" }]);
  assert.match(await sh(nft, "ip neigh show nud all"), /10.8.0.1 dev nlbr +(INCOMPLETE|FAILED)/);
  assert((await listNeighbours(netns)).some(({ address }) => address === "10.8.0.1"));
  await sh(nft, "ip link delete nlport", "ip link delete nlbr");
}

export async function sendsProbes(nft: readonly string[]): Promise<void> {
  const rule = "meta priority 7277:1 tcp dport 10000 tcp flags syn counter";
  await sh(
    nft,
    "ip link set lo up",
    `nft 'table inet probes { chain out { type filter hook output priority 0; ${rule}; }; }'`,
  );
  for (const ipVersion of [4, 6] as const)
    sendSyn(netnsOf(nft), { ipVersion, port: 10_000, priority: 0x7277_0001 });
  assert.match(
    await sh(nft, "nft list table inet probes", "nft delete table inet probes"),
    /packets 2 /,
  );
}
