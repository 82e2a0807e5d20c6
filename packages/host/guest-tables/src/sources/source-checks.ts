/** What the guests' backend knows for its source checks, and what those have dropped. */

import { toCidrs } from "@ringwall/addresses";
import {
  type HostNetwork,
  type Link,
  type NetworkReader,
  PORT_KINDS,
  type RouteTable,
} from "@ringwall/host-network";
import type { NftLister } from "@ringwall/nftables";
import type { SourceDrops } from "@ringwall/wire";
import type { GuestTable } from "../guest-backend.ts";
import { holderOf } from "../guest-backend.ts";
import type { PortGuard } from "../ports/port-guard.ts";
import type { CompiledTable } from "../table/compile-table.ts";
import { subnetsOf } from "../table/engine-bridges.ts";
import { type FleetAddresses, FleetAddressFile } from "./fleet-addresses.ts";
import { assignDrops, readCounters, type Senders } from "./read-drops.ts";
import { type SourceSettings, sourceSettings } from "./source-settings.ts";

interface SourceChecksOptions {
  /** The agent's state directory. */
  readonly directory: string;
  readonly network: NetworkReader;
  readonly anySource: readonly string[];
  readonly warn: ((message: string) => void) | undefined;
}

export class SourceChecks {
  readonly #options: SourceChecksOptions;
  readonly #file: FleetAddressFile;
  #sent: FleetAddresses | undefined;
  #used: FleetAddresses | undefined;
  #wantsFleet = false;
  #others: { readonly inputs: readonly unknown[]; readonly cidrs: readonly string[] } | undefined;

  constructor(options: SourceChecksOptions) {
    this.#options = options;
    this.#file = new FleetAddressFile(options.directory, options.warn);
  }

  get wantsFleetAddresses(): boolean {
    return this.#wantsFleet;
  }

  /** The addresses of all workloads, as of the last call of `settings`. */
  get fleet(): readonly string[] {
    return this.#used?.all ?? [];
  }

  /** True if a gateway has sent addresses since the last call of `settings`. */
  get hasNewAddresses(): boolean {
    return this.#sent !== undefined && this.#sent !== this.#used;
  }

  followFleet(addresses: FleetAddresses): void {
    this.#sent = addresses;
  }

  /** Returns the settings for a table. */
  async settings(table: GuestTable, { survey, routes }: HostNetwork): Promise<SourceSettings> {
    const { anySource } = this.#options;
    this.#wantsFleet = survey.hasBridge || survey.tunnels.length > 0;
    this.#used = await this.#file.follow(this.#sent);
    return sourceSettings(table, { survey, routes, fleet: this.#used, anySource });
  }

  /**
   * Returns the CIDRs that no guest's port may use, as the same list while they stay the same. A free
   * address in this host's own networks is no workload's, unless it is closed.
   */
  othersOf({ source, perimeter }: CompiledTable): readonly string[] {
    const unshared = perimeter.bridges.closed.filter(({ open }) => open.length === 0);
    const closed = [...perimeter.closedNetworks, ...subnetsOf(unshared)];
    const inputs = [this.#used, source.networks.join(), closed.join()];
    if (!this.#others?.inputs.every((input, at) => input === inputs[at])) {
      const own = new Set(toCidrs(source.networks));
      const fleet = this.#used?.all.filter((cidr) => !own.has(cidr)) ?? [];
      this.#others = { inputs, cidrs: [...fleet, ...closed] };
    }
    return this.#others.cidrs;
  }

  /** Reads the counters of both tables. `lister` is that of the guests' table. */
  async findDrops(table: GuestTable, lister: NftLister, ports: PortGuard): Promise<SourceDrops[]> {
    const counters = [await readCounters(lister), await ports.readCounters()].flatMap(
      (each) => each ?? [],
    );
    if (counters.length === 0) return [];
    const { links, routes } = await this.#options.network.read();
    const senders = sendersOf(table, ports, routes);
    return counters.flatMap((each) => assignDrops(each, links, senders));
  }

  /** Deletes the stored addresses. */
  remove(): Promise<void> {
    this.#sent = this.#used = undefined;
    return this.#file.remove();
  }
}

function sendersOf({ bindings }: GuestTable, ports: PortGuard, routes: RouteTable): Senders {
  const ids = new Map([...bindings.values()].map((each) => [holderOf(each), each.workload]));
  const byDevice = new Map<string, string | undefined>();
  for (const [address, { workload }] of bindings) {
    const route = routes.lookUp(address);
    if (route?.hasGateway !== false || routes.uplinks.includes(route.device)) continue;
    const isShared = byDevice.has(route.device) && byDevice.get(route.device) !== workload;
    byDevice.set(route.device, isShared ? undefined : workload);
  }
  const { placements } = ports;
  const routedGuest = ({ name, kind }: Link) =>
    [...PORT_KINDS, "netkit"].includes(kind) ? byDevice.get(name) : undefined;
  return {
    ofLink: (link) =>
      ids.get(placements.find(({ port }) => port === link.index)?.holder ?? "") ??
      routedGuest(link),
    ofAddress: (address) => bindings.get(address)?.workload,
    ofMac: (mac) => ids.get(placements.find((each) => each.mac === mac)?.holder ?? ""),
  };
}
