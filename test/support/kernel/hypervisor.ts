/** A lab with two hypervisors, whose VMs are listed in guests files. */
import { mkdir, writeFile } from "node:fs/promises";
import { expect } from "vitest";
import type { Host } from "../lab/host.ts";
import { Lab } from "../lab/lab.ts";
import { ANSWER_MS } from "./calls.ts";

export const OUTSIDE = "10.1.0.99";

/** Only `outside` may call a VM with `role=db`, which may call nobody. */
const DOCUMENTS = `kind: Ruleset
name: db
scope: role=db
rules: [{ peers: [{ cidr: ${OUTSIDE}/32 }], entries: [tcp/80] }]
outbound: []
---
kind: Inventory
name: db
selector: role=db
mode: enforced
`;

/** Runs a shell script on a machine. */
export interface Shell {
  sh(script: string): Promise<string>;
}

/** A caller and the address at which it asks for a page. */
export type Call = readonly [from: Shell, to: string];

/** How a namespace is attached. Its gateway has the first address of its /24. */
export interface Nic {
  readonly address: string;
  readonly mac: string;
  /** Default: `virbr0`. With `routed`, the host routes the address to the link. */
  readonly bridge?: string;
  /** Default: `hv-1`. */
  readonly on?: string;
}

/** Expects an answer to each call in `open`, and to none in `closed`. */
export async function expectCalls(
  open: readonly Call[],
  closed: readonly Call[] = [],
): Promise<void> {
  const get = async ([from, to]: Call, seconds: number) => {
    const page = await from.sh(
      `busybox timeout ${seconds} busybox wget -Y off -qO- http://${to}/ || true`,
    );
    return `${to}: ${page.includes("served") ? "open" : "closed"}`;
  };
  const answers = await Promise.all(open.map((call) => get(call, ANSWER_MS / 1000)));
  answers.push(...(await Promise.all(closed.map((call) => get(call, 3)))));
  expect(answers).toEqual([
    ...open.map(([, to]) => `${to}: open`),
    ...closed.map(([, to]) => `${to}: closed`),
  ]);
}

/** Each host has its uplink in the bridge `lan0`, and the routed private bridge `virbr0` at 192.168.N.1. */
export class Hypervisors extends Lab {
  #ports = 0;

  static async open(): Promise<Hypervisors> {
    const lab = await Hypervisors.start({ ports: [{ protocol: "tcp", port: 22 }] });
    return lab.setUp(() => lab.#populate());
  }

  /** Adds a namespace that serves a page. It has no link until `plug`. */
  async addVm(name: string): Promise<Host> {
    const vm = await this.addHost(name, { addresses: [] });
    await vm.sh(`busybox httpd -h ${this.file("page")}`);
    return vm;
  }

  /** Gives a VM a new link and port, as a restart does. */
  async plug(vm: Host, { address, mac, bridge = "virbr0", on = "hv-1" }: Nic): Promise<void> {
    const port = `vnet${this.#ports++}`;
    const [isRouted, isLan] = [bridge === "routed", bridge === "lan0"];
    const gateway = isLan ? this.host(on).address() : address.replace(/\d+$/, "1");
    await this.unplug(vm);
    await this.host(on).sh(`ip link add ${port} ${isRouted ? "" : `master ${bridge}`} up \
        type veth peer name nic address ${mac} netns ${vm.host.netns}
      ${isRouted ? `ip address add ${gateway}/32 dev ${port}; ip route add ${address} dev ${port}` : ""}
      ip neighbour flush all`);
    await vm.sh(`ip address add ${address}/${isLan ? 16 : 24} dev nic; ip link set nic up
      ip route replace default via ${gateway}`);
    await this.host("outside").sh("ip neighbour flush all");
  }

  async unplug(vm: Host): Promise<void> {
    await vm.sh("ip link delete nic 2>/dev/null || true");
  }

  async expectSsh(name = "hv-1"): Promise<void> {
    expect(await this.probe("outside", name, 22, ANSWER_MS)).toBe("open");
  }

  async #populate(): Promise<void> {
    await mkdir(this.file("page"));
    await writeFile(this.file("page/index.html"), "served\n");
    const outside = await this.addHost("outside", { addresses: [`${OUTSIDE}/16`] });
    // It is the hosts' gateway, also to NATS.
    await outside.sh(`sysctl -qw net.ipv4.ip_forward=1; busybox httpd -h ${this.file("page")}`);
    for (const number of [1, 2]) {
      const address = `10.1.0.${10 + number}`;
      const options = { addresses: [`${address}/16`], labels: "role=hv", hasGuests: true };
      const host = await this.addHost(`hv-${number}`, options);
      await host.sh(`ip address flush eth0
        ip link add lan0 address 02:00:00:00:01:0${number} up type bridge; ip link set eth0 master lan0
        ip address add ${address}/16 dev lan0; ip route replace default via ${OUTSIDE}
        ip link add virbr0 address 02:00:00:00:02:0${number} up type bridge
        ip address add 192.168.${number}.1/24 dev virbr0
        sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1 net.bridge.bridge-nf-call-ip6tables=1`);
      await outside.sh(`ip route add 192.168.${number}.0/24 via ${address}`);
      host.startAgent();
    }
    await this.admit("db-1", "role=db", "hv-1");
    await this.apply(DOCUMENTS);
  }
}
