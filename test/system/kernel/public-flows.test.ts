import type { FlowRow } from "@ringwall/client";
import { BUS_URLS } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect, it, onTestFailed } from "vitest";
import { parseAllDocuments } from "yaml";
import { awaitRecording } from "../../support/kernel/recorded-flows.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 120_000;
const SQL = { protocol: "tcp", port: 5432 } as const;
const TABLES = ["ringwall_seen", "ringwall_seen_out", "ringwall_seen_guests"];

/** No two machines share a public subnet. The strangers are not workloads. */
const ADDRESSES = {
  hv1: ["198.18.1.1", "2001:db8:1:1::1"],
  hv2: ["198.18.2.1", "2001:db8:1:2::1"],
  db: ["240.0.0.2", "2001:db8:2:1::2"],
  far: ["240.0.1.2", "2001:db8:2:2::2"],
  neighbour: ["198.18.2.9", "2001:db8:2:9::9"],
  stranger: ["198.18.9.9", "2001:db8:9::9"],
} as const;
type Name = keyof typeof ADDRESSES;
const GUESTS = { hv1: "db", hv2: "far" } as const;
const HOSTS = ["hv1", "hv2"] as const;
const ON_LINK = [...HOSTS, "neighbour", "stranger"] as const;

/** Returns a machine's IPv4 and IPv6 address on the lab's link. */
function linkAddresses(name: (typeof ON_LINK)[number]): readonly [string, string] {
  const number = ON_LINK.indexOf(name) + 1;
  return [`10.20.7.${number}`, `fd20:7::${number}`];
}

/** Two hosts with a routed guest each, and two machines that stand for the internet. */
async function addMachines(lab: Lab): Promise<void> {
  for (const name of ON_LINK) {
    const [v4, v6] = linkAddresses(name);
    await lab.addHost(name, { addresses: [`${v4}/24`, `${v6}/64`], hasGuests: name in GUESTS });
  }
  const routesVia = (via: (typeof ON_LINK)[number], to: Name) =>
    ADDRESSES[to].map((address, at) => `ip route add ${address} via ${linkAddresses(via)[at]}`);
  for (const name of ON_LINK) {
    const own = ADDRESSES[name].map((address) => `ip address add ${address} dev lo`);
    const others = ON_LINK.filter((each) => each !== name).flatMap((each) => routesVia(each, each));
    const guests = HOSTS.filter((each) => each !== name).flatMap((each) =>
      routesVia(each, GUESTS[each]),
    );
    await lab.host(name).sh([...own, ...others, ...guests].join("\n"));
  }
  for (const name of HOSTS) {
    const guest = await lab.addHost(GUESTS[name], { addresses: [] });
    const [v4, v6] = ADDRESSES[GUESTS[name]];
    await lab.host(name).sh(`
      echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding
      ip link add guest up type veth peer name eth0 netns ${guest.host.netns}
      ip address add 10.30.0.1/32 dev guest; ip address add fe80::1/64 dev guest nodad
      ip route add ${v4} dev guest; ip route add ${v6} dev guest`);
    await guest.sh(`
      ip address add ${v4}/32 dev eth0; ip address add ${v6}/128 dev eth0 nodad; ip link set eth0 up
      ip route add default via 10.30.0.1 dev eth0 onlink; ip route add default via fe80::1 dev eth0`);
  }
}

/** Waits until all of a host's flow tables record the other host and its guest by address. */
async function awaitNetworks(host: Host, other: (typeof HOSTS)[number]): Promise<void> {
  const addresses = [...ADDRESSES[other], ...ADDRESSES[GUESTS[other]]];
  const lookups = TABLES.flatMap((table) =>
    addresses.map(
      (each) => `nft get element inet ${table} near${each.includes(":") ? 6 : 4} '{ ${each} }'`,
    ),
  );
  const hasAll = () => host.sh(lookups.join("\n")).then(Boolean, () => false);
  await eventually(`the networks of ${other} are loaded`, hasAll, Boolean, DEADLINE_MS);
}

kernelSuite("flows of workloads outside the private ranges", () => {
  it("are recorded by address, and the internet's by prefix", { timeout: 400_000 }, async () => {
    const documents = "kind: Inventory\nname: all\nselector: role=db\nmode: simulation\n";
    await using lab = await Lab.start({ ports: [SQL], documents });
    const { plane } = lab;
    await addMachines(lab);
    const startAgent = (name: (typeof HOSTS)[number], natsUrl: string) => {
      const args = ["--flow-interval-ms", "1000", "--addresses", ADDRESSES[name].join()];
      const agent = lab.host(name).startAgent({ natsUrl, args });
      onTestFailed(() => void process.stderr.write(agent.log));
    };
    for (const name of HOSTS) {
      const guest = GUESTS[name];
      await lab.admit(name, `role=${name}`);
      await lab.admit(guest, `role=${guest}`, name);
      await lab.host(name).listGuests({ [guest]: ADDRESSES[guest] });
      startAgent(name, BUS_URLS.v4);
    }
    await lab.synced();
    for (const name of HOSTS) await awaitRecording(lab.host(name));
    await awaitNetworks(lab.host("hv1"), "hv2");
    await awaitNetworks(lab.host("hv2"), "hv1");

    const calls = [
      ["far", "db"],
      ["neighbour", "db"],
      ["stranger", "db"],
      ["hv2", "hv1"],
      ["far", "hv1"],
      ["stranger", "hv1"],
    ] as const;
    for (const [from, to] of calls) {
      for (const at of [0, 1] as const) {
        const call = { ...SQL, address: ADDRESSES[to][at], source: ADDRESSES[from][at] };
        const attempt = async () => lab.host(from).peer.try(call, 2000);
        await eventually(`${from} reaches ${to}`, attempt, (got) => got === "open", DEADLINE_MS);
      }
    }
    const expectFlows = async (args: readonly string[], wanted: readonly string[]) => {
      const list = async () => {
        const rows: FlowRow[] = JSON.parse(await plane.must(["flows", ...args, "--json"])).flows;
        return rows
          .filter(({ target, answer }) => target === "5432/tcp" && answer === "ANSWERED")
          .map(({ from, to, addresses }) => `${from} ${to} ${addresses.length}`)
          .sort();
      };
      await eventually(`flows ${wanted}`, list, (got) => `${got}` === `${wanted}`, DEADLINE_MS);
    };
    await expectFlows(
      ["role=db"],
      [
        "198.18.2.0/24 db 1",
        "198.18.9.0/24 db 1",
        "2001:db8:2::/48 db 1",
        "2001:db8:9::/48 db 1",
        "far db 2",
      ],
    );
    await expectFlows(
      ["role=hv1"],
      ["198.18.9.0/24 hv1 1", "2001:db8:9::/48 hv1 1", "far hv1 2", "hv2 hv1 2"],
    );
    await expectFlows(["role=far", "--outbound"], ["far db 2", "far hv1 2"]);

    // The neighbour's prefixes stand for those that an older agent records.
    const { stdout, stderr } = await plane.ringwall(["suggest", "role=db"]);
    const peers = parseAllDocuments(stdout).flatMap((ruleset) =>
      ruleset.toJS().rules.flatMap((rule) => rule.peers),
    );
    expect(peers.sort()).toEqual(["198.18.9.0/24", "2001:db8:9::/48", "role=far"]);
    for (const text of ["would admit workloads", "198.18.2.0/24 → db", "2001:db8:2::/48 → db"])
      expect(stderr).toContain(text);
    expect(stderr).toContain("--flow-exact");

    // As after a reboot during an outage of the control plane.
    await lab.host("hv1").stopAgent();
    await lab.host("hv1").nft("flush", "ruleset");
    startAgent("hv1", "nats://127.0.0.1:4222");
    await awaitNetworks(lab.host("hv1"), "hv2");
  });
});
