import { describe, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { awaitConvergence } from "../../support/kernel/convergence.ts";
import { Lab } from "../../support/lab/lab.ts";
import {
  GATEWAY,
  type LIBVIRT_NAT,
  startDefaultNetwork,
  startVm,
  WITHOUT_RAW_SOCKETS,
} from "../../support/lab/libvirt.ts";
import { kernelSuite } from "./kernel-suite.ts";

const PORTS = [22, 80, 81, 5432].map((port) => ({ protocol: "tcp", port }) as const);
const vm = (number: number) => `192.168.122.${number}`;

/** `api`, `bad` and `cache` run on `a`. On `b`, `web`, an unlisted VM and `db` have their addresses. */
const POOL_RULES = `
{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [role=api], ports: [5432] }, { peers: [role=web], ports: [80] }] }
---
{ kind: Ruleset, name: web, scope: role=web, rules: [{ peers: [role=db], ports: [80] }], outbound: [{ peers: [role=cache], ports: [81] }, { peers: [role=db, role=hv, role=far], ports: [80, 5432] }] }
---
{ kind: Ruleset, name: hv, scope: role=hv, rules: [{ peers: [role=api], ports: [5432] }, { peers: [${vm(0)}/24], ports: [80] }] }
---
{ kind: Ruleset, name: open, scope: role=db, rules: [{ peers: [${vm(0)}/24], ports: [81] }] }
---
{ kind: Ruleset, name: far, scope: role=far, rules: [{ peers: [role=hv], ports: [80, 5432] }] }
---
{ kind: Ruleset, name: guard, tier: admin, scope: role=hv, rules: [{ action: deny, peers: [role=bad], ports: [80] }] }
---
{ kind: Ruleset, name: keep-out, tier: admin, scope: role=far, rules: [{ name: no-web, action: deny, peers: [role=web], ports: [5432] }] }
`;

const BRIDGE_RULES = `
{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [role=hv], ports: [5432] }, { peers: [10.0.0.0/8], ports: [80] }] }
---
{ kind: Ruleset, name: guard, tier: admin, scope: role=db, rules: [{ action: deny, peers: [role=hv], ports: [80] }] }
`;

/** Returns the outcome of each call, given as `FROM ADDRESS PORT`. Those that must pass get more time. */
async function outcomes(lab: Lab, expected: Record<string, "open" | "silent">) {
  const calls = Object.entries(expected).map(async ([call, outcome]) => {
    const [from = "", address = "", port] = call.split(" ");
    const attempt = { protocol: "tcp", address, port: Number(port) } as const;
    return [
      call,
      await lab.host(from).peer.try(attempt, outcome === "open" ? ANSWER_MS : undefined),
    ];
  });
  return Object.fromEntries(await Promise.all(calls));
}

kernelSuite("private addresses", () => {
  describe("libvirt's default network on two hosts", () => {
    const CASES: [
      title: string,
      onA: keyof typeof LIBVIRT_NAT | undefined,
      onB: keyof typeof LIBVIRT_NAT,
    ][] = [
      ["with iptables-nft", "iptables-nft", "iptables-nft"],
      ["with the nftables back end", "nftables", "nftables"],
      ["with legacy rules that the agents cannot read", "iptables-legacy", "iptables-legacy"],
      ["with rules for one uplink", "one uplink", "one uplink"],
      ["while one network is not started", undefined, "nftables"],
    ];

    it.each(CASES)(
      "gives no guest the access or the denial of another: %s",
      async (_, onA, onB) => {
        await using lab = await Lab.start({ ports: PORTS });
        const options = {
          labels: "role=hv",
          hasGuests: true,
          agent: { wrapper: WITHOUT_RAW_SOCKETS },
        };
        const [a, b] = [await lab.addHost("a", options), await lab.addHost("b", options)];
        const far = await lab.addHost("far", { labels: "role=far" });
        if (onA !== undefined) await startDefaultNetwork(a, onA);
        await startDefaultNetwork(b, onB);
        const guests = [
          [a, { api: 2, bad: 3, cache: 4 }],
          [b, { web: 2, db: 4 }],
        ] as const;
        for (const [host, numbers] of guests) {
          for (const [name, number] of Object.entries(numbers)) {
            if (host === b || onA !== undefined) await startVm(lab, host, name, number);
            await lab.admit(name, `role=${name}`, host.name);
          }
          await host.listGuests(
            Object.fromEntries(Object.entries(numbers).map(([id, n]) => [id, vm(n)])),
          );
        }
        await startVm(lab, b, "unlisted", 3);
        await lab.apply(POOL_RULES);
        for (const host of [a, b, far]) host.startAgent();
        const enforced = ["b", "far", "web", "db"];
        await lab.apply(
          `{ kind: Inventory, name: modes, selector: "role=hv|far|web|db", mode: enforced }`,
        );
        await lab.shows("get workloads api --json", /192\.168\.122\.2/);
        // Guests at one address are DEGRADED unless an agent is sure that its own is masqueraded.
        await lab.synced(
          onB === "iptables-legacy" || onB === "one uplink" ? ["b", "far"] : enforced,
        );
        await awaitConvergence(lab.plane, enforced);

        const expected = {
          [`web ${vm(4)} 80`]: "open",
          // The inbound rules for `api`, and the outbound rule for `cache`.
          [`web ${vm(4)} 5432`]: "silent",
          [`web ${GATEWAY} 5432`]: "silent",
          [`web ${vm(4)} 81`]: "silent",
          // A guest's outbound rule for its host includes the bridge.
          [`web ${GATEWAY} 80`]: "open",
          [`web ${far.address()} 80`]: "open",
          [`web ${far.address()} 5432`]: "silent",
          // The unlisted VM has the address of `bad`.
          [`unlisted ${GATEWAY} 80`]: "open",
          [`unlisted ${far.address()} 5432`]: "open",
          [`b ${far.address()} 5432`]: "open",
          [`far ${b.address()} 22`]: "open",
        } as const;
        expect(await outcomes(lab, expected)).toEqual(expected);
        await lab.shows("explain web db 5432/tcp", /DENIED/);
        await lab.shows("explain web db 81/tcp", /DENIED/);
        await lab.shows(`explain web ${GATEWAY} 80/tcp`, /ALLOWED/);
        await lab.shows("explain web far 5432/tcp", /DENIED.*no-web/s);
      },
      300_000,
    );
  });

  it("gives a machine nothing for having the address of a host's docker0, and keeps a routed bridge's", async () => {
    await using lab = await Lab.start({ ports: PORTS });
    const hv = await lab.addHost("hv", { labels: "role=hv" });
    const db = await lab.addHost("db", { labels: "role=db" });
    const other = await lab.addHost("other", { labels: "role=other" });
    const inner = await lab.addHost("inner", { addresses: [] });
    for (const host of [hv, other]) await host.sh("ip address add 10.9.9.9/32 dev lo");
    for (const [bridge, address] of [
      ["docker0", `${other.address()}/32`],
      ["br7", "10.77.0.1/24"],
    ])
      await hv.sh(`ip link add ${bridge} up type bridge; ip address add ${address} dev ${bridge}
        ip link add p-${bridge} up master ${bridge} type veth peer name q-${bridge} netns ${inner.host.netns}
        ip -n ${inner.host.netns} link set q-${bridge} up`);
    await db.sh(`ip route add 10.77.0.0/24 via ${hv.address()}`);
    // Otherwise the host would answer ARP requests for the other machine's address.
    await hv.sh("sysctl -qw net.ipv4.conf.all.arp_ignore=1");
    await lab.apply(BRIDGE_RULES);
    for (const host of [hv, db, other]) host.startAgent();
    await lab.ringwall("mode db enforced");
    await lab.synced();

    const expected = {
      [`other ${db.address()} 5432`]: "silent",
      [`other ${db.address()} 80`]: "open",
      [`other ${db.address()} 22`]: "open",
      [`hv ${db.address()} 5432`]: "open",
      [`hv ${db.address()} 80`]: "silent",
    } as const;
    expect(await outcomes(lab, expected)).toEqual(expected);
    const fromBridge = {
      protocol: "tcp",
      address: db.address(),
      port: 5432,
      source: "10.77.0.1",
    } as const;
    expect(await hv.peer.try(fromBridge, ANSWER_MS)).toBe("open");
    const report = await lab.shows("doctor", /shared addresses/);
    expect(report).toContain("10.9.9.9 (hv, other)");
    expect(report).not.toContain(`${other.address()} (`);
  }, 300_000);
});
