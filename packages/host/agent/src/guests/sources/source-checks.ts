/** What the guests' backend knows for its source checks, and what those have dropped. */
import type { NftLister } from "@ringwall/nftables";
import type { SourceDrops } from "@ringwall/wire";
import type { GuestTable } from "../guest-backend.ts";
import { holderOf } from "../guest-backend.ts";
import { type Link, listLinks, PORT_KINDS } from "../ports/ip-tool.ts";
import type { PortGuard } from "../ports/port-guard.ts";
import { closedNetworks } from "../table/compile-table.ts";
import { type ReadHostFile, type RouteTable, readRouteTable } from "../table/host-links.ts";
import { type FleetAddresses, FleetAddressFile, toCidrs } from "./fleet-addresses.ts";
import { type HostSurvey, NO_SURVEY, surveyHost } from "./host-survey.ts";
import { assignDrops, readCounters, type Senders } from "./read-drops.ts";
import { type SourceSettings, sourceSettings } from "./source-settings.ts";

interface SourceChecksOptions {
  /** The agent's state directory. */
  readonly directory: string;
  readonly ip: readonly string[];
  readonly bridge: readonly string[];
  readonly read: ReadHostFile;
  readonly anySource: readonly string[];
  readonly warn: ((message: string) => void) | undefined;
}

export class SourceChecks {
  readonly #options: SourceChecksOptions;
  readonly #file: FleetAddressFile;
  #sent: FleetAddresses | undefined;
  #used: FleetAddresses | undefined;
  #survey: HostSurvey = NO_SURVEY;
  /** The interfaces with a subnet or a gateway at the last survey. */
  #surveyed: string | undefined;
  #others: { readonly inputs: readonly unknown[]; readonly cidrs: readonly string[] } | undefined;

  constructor(options: SourceChecksOptions) {
    this.#options = options;
    this.#file = new FleetAddressFile(options.directory, options.warn);
  }

  get wantsFleetAddresses(): boolean {
    return this.#survey.hasBridge || this.#survey.tunnels.length > 0;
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

  /** Reads the host's routes, including those of the other tables at the last survey. */
  readRoutes(): Promise<RouteTable> {
    return readRouteTable(this.#options.read, this.#survey.sideRoutes);
  }

  /**
   * Returns the settings for a table. Running `ip` would delay a starting pod, so unless `isThorough` is
   * set, that happens only if the routes have new interfaces or do not lead to every guest.
   */
  async settings(
    table: GuestTable,
    gatewayLinks: readonly string[],
    isThorough: boolean,
  ): Promise<SourceSettings> {
    const { ip, bridge, anySource } = this.#options;
    let routes = await this.readRoutes();
    const interfaces = [...routes.addressed, ...gatewayLinks].join();
    const isUnrouted = (address: string) => {
      const route = routes.lookUp(address);
      return route?.hasGateway !== false || routes.uplinks.includes(route.device);
    };
    if (
      isThorough ||
      interfaces !== this.#surveyed ||
      [...table.bindings.keys()].some(isUnrouted)
    ) {
      // Without `ip`, every guest has a gap that says so.
      this.#survey = await surveyHost(ip, bridge).catch(() => this.#survey);
      this.#surveyed = interfaces;
      routes = await this.readRoutes();
    }
    this.#used = await this.#file.follow(this.#sent);
    return sourceSettings(table, { survey: this.#survey, routes, fleet: this.#used, anySource });
  }

  /**
   * Returns the CIDRs that no guest's port may use, as the same list while they stay the same. A free
   * address in this host's own networks is no workload's, unless it is closed.
   */
  othersOf(table: GuestTable): readonly string[] {
    const closed = closedNetworks(table);
    const inputs = [this.#used, table.networks.join(), closed.join()];
    if (!this.#others?.inputs.every((input, at) => input === inputs[at])) {
      const own = new Set(toCidrs(table.networks));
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
    const links = await listLinks(this.#options.ip);
    const senders = sendersOf(table, ports, await this.readRoutes());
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
