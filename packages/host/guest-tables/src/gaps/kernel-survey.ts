import {
  forgetListings,
  listLinks,
  type NetworkReader,
  type ReadHostFile,
} from "@ringwall/host-network";
import type { NftLister } from "@ringwall/nftables";
import { GuestGapKind, type SourceDrops } from "@ringwall/wire";
import type { GuestSurvey } from "../guest-survey.ts";
import type { PortGuard } from "../ports/port-guard.ts";
import { findHairpinProblem } from "../routes/hairpin.ts";
import type { SourceChecks } from "../sources/source-checks.ts";
import { type CompiledTable, isEnforcing } from "../table/compile-table.ts";
import type { AddressGaps } from "./address-gap.ts";
import { DETACHED, findLinkGaps, TAGGED } from "./link-gaps.ts";
import { LISTED_CONTAINER } from "./listed-containers.ts";
import type { Locality } from "./local-addresses.ts";
import type { MasqueradeFinder } from "./masquerade-finder.ts";
import { findUnlistedNeighbours } from "./unlisted-neighbours.ts";

interface KernelSurveyDeps {
  /** Returns the table that was installed last. */
  readonly table: () => CompiledTable | undefined;
  /** That of the guests' table. */
  readonly lister: NftLister;
  readonly network: NetworkReader;
  readonly read: ReadHostFile;
  readonly masquerades: MasqueradeFinder;
  readonly ports: PortGuard;
  readonly sources: SourceChecks;
}

/** Surveys a real host. */
export class KernelSurvey implements GuestSurvey {
  unlistedNeighbours: readonly string[] = [];
  hairpinProblem: string | undefined;
  /** True while a guest may have been listed before its link exists. */
  awaitsLink = false;
  readonly #deps: KernelSurveyDeps;

  constructor(deps: KernelSurveyDeps) {
    this.#deps = deps;
  }

  get learningBridges(): readonly string[] {
    return this.#deps.ports.learningBridges;
  }

  get unclosedBridges(): readonly string[] {
    const { source, options } = this.#deps.table() ?? {};
    const wanted = source?.engine?.closedBridges ?? [];
    return wanted.filter((name) => options?.foreignBridges?.includes(name));
  }

  async findGaps(): Promise<AddressGaps> {
    const { ports, network: reader } = this.#deps;
    const table = this.#deps.table();
    if (!table?.bindings.size) {
      this.hairpinProblem = undefined;
      this.unlistedNeighbours = [];
      return new Map();
    }
    const inspected = await reader.inspect();
    const { links, routes, filtering } = inspected;
    const network = { routes, filtering, links: new Map(links.map((link) => [link.name, link])) };
    const bridged = { network: inspected, placements: ports.placements, netns: reader.netns };
    this.unlistedNeighbours = await findUnlistedNeighbours(table, bridged);
    const portOf = (address: string) => ports.portOf(address);
    this.hairpinProblem = findHairpinProblem(table.source, network, portOf);
    const bridgeOf = (address: string) => portOf(address)?.bridge;
    const gaps = findLinkGaps(table.bindings, { ...network, bridgeOf });
    this.awaitsLink = [...gaps.values()].includes(DETACHED);
    const kind = GuestGapKind.OTHER_ADDRESSES;
    const { listedContainers = [] } = table.options;
    const proxied = listedContainers.filter((address) => table.bindings.get(address)?.isClosed);
    return new Map([
      ...proxied.map((address) => [address, LISTED_CONTAINER] as const),
      ...[...ports.gaps].map(([address, detail]) => [address, { kind, detail }] as const),
      ...(await this.#findUnfiltered(ports.tagged)).map((address) => [address, TAGGED] as const),
      ...gaps,
    ]);
  }

  /** Leaves out pods: Kubernetes forbids NAT between them, and nearly always has it towards the outside. */
  findMasquerades(): Promise<AddressGaps> {
    const others = [...(this.#deps.table()?.bindings ?? [])].filter(([, { isPod }]) => !isPod);
    return this.#deps.masquerades.find(others.map(([address]) => address));
  }

  findLocalities(addresses: readonly string[]): Promise<ReadonlyMap<string, Locality>> {
    return this.#deps.masquerades.findLocalities(addresses);
  }

  async findForeignNetworks(networks: readonly string[]): Promise<readonly string[]> {
    if (networks.length === 0) return [];
    const { routes } = await this.#deps.network.read();
    return networks.filter((each) => routes.hasRemotePart(each));
  }

  async hasPort(port: number): Promise<boolean> {
    return (await listLinks(this.#deps.network.netns)).some(({ index }) => index === port);
  }

  async isPortOfNone(
    port: number,
    bridge: string,
    containers: readonly (readonly string[])[],
  ): Promise<boolean> {
    const { network, ports } = this.#deps;
    // The kernel reports a change of carrier up to a second late.
    forgetListings(network.netns);
    const links = (await listLinks(network.netns)).filter((link) => link.bridge === bridge);
    const live = new Set(links.map(({ index }) => index));
    const placements = ports.placements.filter((each) => live.has(each.port));
    const placed = new Set(placements.map(({ address }) => address));
    return (
      live.has(port) &&
      placements.every((each) => each.port !== port) &&
      containers.every((addresses) => addresses.some((address) => placed.has(address)))
    );
  }

  async findDrops(): Promise<readonly SourceDrops[]> {
    const { table, sources, lister, ports } = this.#deps;
    const source = table()?.source;
    return source && isEnforcing(source) ? sources.findDrops(source, lister, ports) : [];
  }

  async #findUnfiltered(tagged: readonly string[]): Promise<readonly string[]> {
    if (tagged.length === 0) return [];
    const setting = await this.#deps.read("/proc/sys/net/bridge/bridge-nf-filter-vlan-tagged");
    return setting?.trim() === "1" ? [] : tagged;
  }
}
