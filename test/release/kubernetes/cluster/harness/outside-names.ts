/** The zone example.test, for which the cluster's CoreDNS asks the machine `outside`. */
import { DnsPeer } from "../../../../support/dns/dns-peer.ts";
import { OUTSIDE_ADDRESSES, onMachine } from "./machines.ts";

const [OUTSIDE = "", OUTSIDE_V6 = ""] = OUTSIDE_ADDRESSES;
const [NETWORK, NETWORK_V6] = ["198.18.0.0/24", "2001:db8:18::/64"];

/** Serves the zone, and echoes on port 8080 at each address that it has given a name. */
export class OutsideNames implements Disposable {
  readonly #peer = new DnsPeer(`${process.env.RINGWALL_CLUSTER_NAME || "k8"}-outside`);
  #used = 0;

  /** Makes the addresses reachable from a node's pods. */
  async start(node: string): Promise<void> {
    await onMachine(
      "outside",
      `ip route replace local ${NETWORK} dev lo; ip route replace local ${NETWORK_V6} dev lo
       echo 1 >/proc/sys/net/ipv6/ip_nonlocal_bind`,
    );
    await onMachine(
      node,
      `ip route replace ${NETWORK} via ${OUTSIDE}; ip route replace ${NETWORK_V6} via ${OUTSIDE_V6}`,
    );
    await this.#peer.call("serveDns", [OUTSIDE]);
  }

  /** Gives a name one IPv6 and `count` IPv4 addresses that no name has had. Returns them, sorted. */
  async add(name: string, count = 1): Promise<string[]> {
    const addresses = Array.from({ length: count }, () => `198.18.0.${++this.#used}`);
    addresses.push(`2001:db8:18::${this.#used}`);
    await this.#peer.call("serveEcho", addresses, 8080);
    await this.#peer.call("setNames", { [name]: { addresses } });
    return addresses.sort();
  }

  async alias(name: string, cname: string): Promise<void> {
    await this.#peer.call("setNames", { [name]: { cname } });
  }

  [Symbol.dispose](): void {
    this.#peer[Symbol.dispose]();
  }
}
