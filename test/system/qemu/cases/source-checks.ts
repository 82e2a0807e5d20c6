import { fullScript } from "@ringwall/nftables";
import { peerSet } from "@ringwall/rendered";
import { expect, it } from "vitest";
import { compilePortTable } from "../../../../packages/host/guest-tables/src/ports/port-table.ts";
import { NO_SOURCE_SETTINGS } from "../../../../packages/host/guest-tables/src/sources/source-settings.ts";
import { compileTable } from "../../../../packages/host/guest-tables/src/table/compile-table.ts";
import {
  arp,
  BROADCAST,
  frame,
  neighbourAdvertisement,
  routerAdvertisement,
  SEND_FRAMES,
  udp,
} from "../../../support/kernel/frames.ts";
import {
  ADDRESSES,
  type Machines,
  type Name,
  peersOf,
  tableOf,
} from "../../../support/kernel/guest-lab.ts";
import { EVERYBODY } from "../../../support/kernel/ordered-policies.ts";
import { enforced } from "../../../support/kernel/policies.ts";

const PUBLIC = enforced([{ to: "icmp", from: EVERYBODY }]);
const MAC = "02:00:00:00:01:11";

function compile(sources = NO_SOURCE_SETTINGS) {
  const source = tableOf({ routed1: "open", bridged1: "open", bridged2: PUBLIC });
  const compiled = compileTable(source, { uplinks: ["eth0"], guestBridges: ["cni0"], sources });
  if (!compiled.ok) throw new Error([...compiled.refused.values()].join());
  return compiled.table;
}

/** Defines the tests of the source checks. `machines` returns a lab without tables. */
export function sourceCheckCases(machines: () => Machines): void {
  it("keeps guests out of IP-in-IP between the nodes", async () => {
    const lab = machines();
    const [near, far] = [ADDRESSES.node[0], ADDRESSES.far[0]];
    await lab.sh("node", "modprobe ipip");
    await lab.sh("far", "ip addr add 10.1.0.9/24 dev eth0");
    await lab.nft(
      "far",
      `table ip seen { set packets { typeof ip saddr . ip daddr; flags dynamic; }
      chain first { type filter hook prerouting priority 0; meta l4proto 4 add @packets { ip saddr . ip daddr }; }; }`,
    );
    const tunnels = [{ device: "tunl0", match: "meta l4proto 4", addresses: [] }];
    await lab.nft(
      "node",
      fullScript(compile({ ...NO_SOURCE_SETTINGS, tunnels, nodes: peerSet(peersOf("far")) })),
    );
    for (const name of ["node", "routed1", "bridged1"] as const) {
      await lab.sh(name, `ping -c 1 -w 30 ${far}`, "ping -c 1 -w 30 10.1.0.9");
      for (const [at, remote] of [far, "10.1.0.9"].entries()) {
        await lab.sh(
          name,
          `ip link add own${at} up type ipip remote ${remote}; ip route add 192.0.2.${at} dev own${at}`,
          `ping -c 1 -w 1 192.0.2.${at} || true`,
        );
      }
    }
    const seen = (await lab.nft("far", "list set ip seen packets")).match(/[\d.]+ \. [\d.]+/g);
    const elsewhere = [near, ADDRESSES.routed1[0], ADDRESSES.bridged1[0]].map(
      (from) => `${from} . 10.1.0.9`,
    );
    expect(seen?.sort()).toEqual([`${near} . ${far}`, ...elsewhere].sort());
    expect(await lab.nft("node", "list set inet ringwall_guests drops")).toMatch(
      /"routed1" \. 0x0*6 counter packets [1-9]/,
    );
  });

  it("binds a bridge port, and counts what it drops", async () => {
    const lab = machines();
    const indexOf = async (name: Name, device: string) =>
      (await lab.sh(name, `ip -o link show ${device} | cut -d: -f1`)).trim();
    const port = Number(await indexOf("node", "bridged1"));
    const [[own4, own6], [other4, other6]] = [ADDRESSES.bridged1, ADDRESSES.bridged2];
    const table = compilePortTable(compile().bindings, {
      placements: [{ port, mac: MAC, address: own4, holder: "bridged1" }],
      placed: new Set(ADDRESSES.bridged1),
      others: peerSet(peersOf("far")),
      strict: [port],
      transit: [],
      indexes: new Map(),
    });
    await lab.nft("node", fullScript(table));
    const frames = [
      frame(MAC, BROADCAST, arp(MAC, other4)),
      frame(MAC, BROADCAST, udp(ADDRESSES.far[0], other4, [9, 9], "x")),
      frame(MAC, BROADCAST, udp(other6, own6, [9, 9], "x")),
      frame(MAC, BROADCAST, neighbourAdvertisement(own6, other6, MAC)),
      frame(MAC, BROADCAST, udp(own4, other4, [9, 9], "x"), [0]),
      frame(MAC, BROADCAST, routerAdvertisement("fe80::11")),
    ].map((each) => each.toString("hex"));
    await lab.sh(
      "bridged1",
      `perl -e '${SEND_FRAMES}' ${await indexOf("bridged1", "eth0")} ${frames.join(" ")}`,
    );
    await lab.sh("bridged1", `ping -c 1 -w 30 ${other4}`, `ping -c 1 -w 30 ${other6}`);
    const listed = await lab.nft("node", "list set bridge ringwall_ports drops");
    const counts = [...listed.matchAll(/"bridged1" \. 0x0*(\d) counter packets (\d+)/g)];
    expect(counts.map(([, kind, packets]) => `${kind}: ${packets}`).sort()).toEqual([
      "1: 3",
      "3: 1",
      "4: 1",
      "5: 1",
    ]);
    expect(await lab.nft("node", "list set bridge ringwall_ports claims6")).toContain(other6);
  });
}
