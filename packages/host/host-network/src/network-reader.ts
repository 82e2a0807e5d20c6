/** Reads the host's links, addresses and routes into one snapshot. */
import { readFile } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import type { Family } from "@ringwall/nftables";
import { type BridgeRole, classifyBridges } from "./bridges.ts";
import { type Link, listLinks } from "./links.ts";
import { interfaceAddresses, type ListInterfaces } from "./own-addresses.ts";
import { RouteTable } from "./routes.ts";
import { type HostSurvey, NO_SURVEY, surveyHost } from "./survey.ts";

/** Returns a file of the host's network namespace, or undefined if it cannot be read. */
export type ReadHostFile = (path: string) => Promise<string | undefined>;

/** How to reach a network namespace. Each default is that of this process. */
export interface HostAccess {
  /** The commands that run these programs. */
  readonly ip?: readonly string[];
  readonly bridge?: readonly string[];
  readonly read?: ReadHostFile | undefined;
  readonly listInterfaces?: ListInterfaces | undefined;
}

/** An immutable snapshot of the host's network. */
export interface HostNetwork {
  readonly routes: RouteTable;
  /** The names of all interfaces, sorted. */
  readonly names: readonly string[];
  /** As `ip` listed them last. Undefined if it never has. */
  readonly links: readonly Link[] | undefined;
  /** Why `ip` could not list them for this snapshot. */
  readonly linkError?: unknown;
  /** By name. */
  readonly bridges: ReadonlyMap<string, BridgeRole>;
  /** The tunnels and the other routing tables, as of the last `NetworkReader.survey`. */
  readonly survey: HostSurvey;
  /** False if the routes have other interfaces than at that survey. */
  readonly isSurveyed: boolean;
  /** Present if kube-proxy uses IPVS: the local addresses that do not belong to a Service. */
  readonly ipvs: { readonly ownAddresses: readonly string[] } | undefined;
}

/** A snapshot with the settings that change without an event. */
export interface InspectedNetwork extends HostNetwork {
  /** For each family, the bridges that pass its packets to netfilter. */
  readonly filtering: Readonly<Record<Family, readonly string[]>>;
}

/** The names of the switches that pass a bridge's packets to netfilter end in these. */
export const BRIDGE_SWITCH = { ip: "iptables", ip6: "ip6tables" } as const;

/** The interface to which kube-proxy adds the address of every Service. */
const SERVICE_DEVICE = "kube-ipvs0";
/** IFF_PROMISC of linux/if.h. */
const PROMISCUOUS = 0x100;

/** Reads a file of this process's network namespace. */
export const readLocalFile: ReadHostFile = (path) => readFile(path, "utf8").catch(() => undefined);

/** Takes snapshots of one host. Only `listLinks` rejects. */
export class NetworkReader {
  readonly #commands: Readonly<Record<"ip" | "bridge", readonly string[]>>;
  readonly #read: ReadHostFile;
  readonly #listInterfaces: ListInterfaces;
  #links: readonly Link[] | undefined;
  #survey: HostSurvey = NO_SURVEY;
  /** The result of `routedLinks` at the last survey. */
  #surveyed: string | undefined;

  constructor({ ip = ["ip"], bridge = ["bridge"], read, listInterfaces }: HostAccess = {}) {
    this.#commands = { ip, bridge };
    this.#read = read ?? readLocalFile;
    this.#listInterfaces = listInterfaces ?? networkInterfaces;
  }

  /** Reads only /proc, because running `ip` would delay a starting pod. */
  async read(): Promise<HostNetwork> {
    return this.#complete(await this.#readRoutes(), this.#links);
  }

  /** Lists the links too. They come second, so that one that is created in between has no route yet. */
  async readWithLinks(): Promise<HostNetwork> {
    const routes = await this.#readRoutes();
    try {
      return await this.#complete(routes, await this.listLinks());
    } catch (linkError) {
      return { ...(await this.#complete(routes, this.#links)), linkError };
    }
  }

  /** Also reads the bridges' switches, and which links are promiscuous. */
  async inspect(): Promise<InspectedNetwork> {
    const network = await this.readWithLinks();
    const bridges = [...network.bridges.keys()];
    const [ip, ip6, links] = await Promise.all([
      this.#readFiltering(bridges, "ip"),
      this.#readFiltering(bridges, "ip6"),
      this.#readPromiscuity(network),
    ]);
    return { ...network, links: network.links && links, filtering: { ip, ip6 } };
  }

  /** Also lists the tunnels and the other routing tables, which later snapshots keep. */
  async survey(): Promise<HostNetwork> {
    this.#survey = await this.listLinks()
      .then((links) => surveyHost(links, this.#commands))
      .catch(() => this.#survey);
    const routes = await this.#readRoutes();
    this.#surveyed = routedLinks(routes);
    return this.#complete(routes, this.#links);
  }

  /** Lists only the links. Rejects if `ip` fails. */
  async listLinks(): Promise<readonly Link[]> {
    const links = await listLinks(this.#commands.ip);
    this.#links = links;
    return links;
  }

  async #readRoutes(): Promise<RouteTable> {
    const [ip, ip6] = await Promise.all(
      ["/proc/net/route", "/proc/net/ipv6_route"].map((path) => this.#read(path)),
    );
    return new RouteTable({ ip, ip6 }, this.#survey.sideRoutes);
  }

  async #complete(routes: RouteTable, links: HostNetwork["links"]): Promise<HostNetwork> {
    const names = [...((await this.#read("/proc/net/dev"))?.match(/[^\s:]+(?=:)/g) ?? [])].sort();
    const listed = links?.filter(({ kind }) => kind === "bridge").map(({ name }) => name);
    const bridges = listed ?? (await this.#findBridges(names));
    return {
      routes,
      names,
      links,
      bridges: classifyBridges(bridges, links, routes),
      survey: this.#survey,
      isSurveyed: routedLinks(routes) === this.#surveyed,
      ipvs: names.includes(SERVICE_DEVICE) ? { ownAddresses: this.#withoutServices() } : undefined,
    };
  }

  /** It lists the host's addresses instead of the Services', so that a new Service changes no rule. */
  #withoutServices(): string[] {
    const { [SERVICE_DEVICE]: _, ...others } = this.#listInterfaces();
    // Each routed guest adds a link-local address, which can only be dialled on its own interface.
    const addresses = interfaceAddresses(() => others).filter((each) => !each.startsWith("fe80:"));
    return [...new Set(addresses)].sort();
  }

  async #findBridges(names: readonly string[]): Promise<string[]> {
    const switches = await Promise.all(names.map((name) => this.#readSwitch(name, "ip")));
    return names.filter((_, at) => switches[at] !== undefined);
  }

  async #readFiltering(bridges: readonly string[], family: Family): Promise<readonly string[]> {
    if (bridges.length === 0) return [];
    // Without br_netfilter this file is missing, and a bridge's own switch has no effect.
    const all = await this.#read(`/proc/sys/net/bridge/bridge-nf-call-${BRIDGE_SWITCH[family]}`);
    if (all === undefined) return [];
    if (all.trim() !== "0") return bridges;
    const switches = await Promise.all(bridges.map((name) => this.#readSwitch(name, family)));
    return bridges.filter((_, at) => Number(switches[at]) > 0);
  }

  #readSwitch(bridge: string, family: Family): Promise<string | undefined> {
    return this.#read(`/sys/class/net/${bridge}/bridge/nf_call_${BRIDGE_SWITCH[family]}`);
  }

  /** A macvlan child makes its parent promiscuous without an event (`__dev_set_rx_mode` in net/core/dev.c). */
  #readPromiscuity({ links = [], routes }: HostNetwork): Promise<Link[]> {
    const withSubnet = new Set(routes.subnetLinks);
    return Promise.all(
      links.map(async (link) => {
        const mayBeParent =
          link.kind === "bridge" || (withSubnet.has(link.name) && link.kind !== "");
        const flags = mayBeParent && (await this.#read(`/sys/class/net/${link.name}/flags`));
        return flags ? { ...link, isPromiscuous: (Number(flags) & PROMISCUOUS) !== 0 } : link;
      }),
    );
  }
}

function routedLinks({ addressed, gatewayLinks }: RouteTable): string {
  return [...addressed, ...gatewayLinks].join();
}
