/** Reads the host's links, addresses and routes into one snapshot. */
import { readFile } from "node:fs/promises";
import type { Netns } from "@ringwall/netlink";
import { type BridgeRole, classifyBridges } from "./bridges.ts";
import { type Link, listLinks, readLinksAgain } from "./links.ts";
import { listMainRoutes } from "./list-routes.ts";
import { RouteTable } from "./routes.ts";
import type { Route } from "./rtnetlink/route-messages.ts";
import { type HostSurvey, NO_SURVEY, surveyHost } from "./survey.ts";

/** Returns a file of the host's network namespace, or undefined if it cannot be read. */
export type ReadHostFile = (path: string) => Promise<string | undefined>;

/** How to reach a network namespace. Each default is that of this process. */
export interface HostAccess {
  readonly netns?: Netns;
  /** Reads the sysctls. */
  readonly read?: ReadHostFile | undefined;
}

/** An immutable snapshot of the host's network. */
export interface HostNetwork {
  readonly routes: RouteTable;
  /** The names of all interfaces, sorted. */
  readonly names: readonly string[];
  readonly links: readonly Link[];
  /** By name. */
  readonly bridges: ReadonlyMap<string, BridgeRole>;
  /** The tunnels and the other routing tables, as of the last `NetworkReader.survey`. */
  readonly survey: HostSurvey;
  /** False if the routes have other interfaces than at that survey. */
  readonly isSurveyed: boolean;
  /** Present if kube-proxy uses IPVS: the local addresses that do not belong to a Service. */
  readonly ipvs: { readonly ownAddresses: readonly string[] } | undefined;
}

/** The names of the switches that pass a bridge's packets to netfilter end in these. */
export const BRIDGE_SWITCH = { ip: "iptables", ip6: "ip6tables" } as const;
type Family = keyof typeof BRIDGE_SWITCH;

/** A snapshot with the settings that change without an event. */
export interface InspectedNetwork extends HostNetwork {
  /** For each family, the bridges that pass its packets to netfilter. */
  readonly filtering: Readonly<Record<Family, readonly string[]>>;
}

/** What the CLI knows of a machine without netlink. A real one has at least the loopback interface. */
export const NO_NETWORK: InspectedNetwork = {
  routes: new RouteTable([], []),
  names: [],
  links: [],
  bridges: new Map(),
  survey: NO_SURVEY,
  isSurveyed: false,
  ipvs: undefined,
  filtering: { ip: [], ip6: [] },
};

/** The interface to which kube-proxy adds the address of every Service. */
const SERVICE_DEVICE = "kube-ipvs0";

/** Reads a file of this process's network namespace. */
export const readLocalFile: ReadHostFile = (path) => readFile(path, "utf8").catch(() => undefined);

/** Takes snapshots of one host. Each method rejects with an `AgentError` if netlink fails. */
export class NetworkReader {
  readonly netns: Netns;
  readonly #read: ReadHostFile;
  #survey: HostSurvey = NO_SURVEY;
  /** The result of `routedLinks` at the last survey. */
  #surveyed: string | undefined;

  constructor({ netns, read }: HostAccess = {}) {
    this.netns = netns;
    this.#read = read ?? readLocalFile;
  }

  /** Reads the routes and then the links, so that a link that is created in between has no route yet. */
  async read(): Promise<HostNetwork> {
    const listed = await listMainRoutes(this.netns);
    const links = await listLinks(this.netns);
    const routes = new RouteTable(
      await this.#trustManaged(listed, links),
      links,
      this.#survey.sideRoutes,
    );
    const names = links.map(({ name }) => name).sort();
    return {
      routes,
      names,
      links,
      bridges: classifyBridges(links, routes),
      survey: this.#survey,
      isSurveyed: routedLinks(routes) === this.#surveyed,
      ipvs: names.includes(SERVICE_DEVICE) ? { ownAddresses: withoutServices(links) } : undefined,
    };
  }

  /**
   * Also reads the bridges' switches, and which links are promiscuous. A macvlan child makes its parent
   * promiscuous without an event (`__dev_set_rx_mode` in net/core/dev.c).
   */
  async inspect(): Promise<InspectedNetwork> {
    const network = await this.read();
    const withSubnet = new Set(network.routes.subnetLinks);
    const mayBeParent = ({ name, kind }: Link): boolean =>
      kind === "bridge" || (withSubnet.has(name) && kind !== "");
    const current = await readLinksAgain(this.netns, network.links.filter(mayBeParent));
    const links = network.links.map((link) => {
      const isPromiscuous = current.get(link.index)?.isPromiscuous;
      return isPromiscuous === undefined ? link : { ...link, isPromiscuous };
    });
    const bridges = links.filter(({ kind }) => kind === "bridge");
    const readFiltering = async (family: Family): Promise<string[]> => {
      if (bridges.length === 0) return [];
      // Without br_netfilter this file is missing, and a bridge's own switch has no effect.
      const all = await this.#read(`/proc/sys/net/bridge/bridge-nf-call-${BRIDGE_SWITCH[family]}`);
      if (all === undefined) return [];
      return bridges
        .filter(({ index }) => all.trim() !== "0" || current.get(index)?.filters[family])
        .map(({ name }) => name);
    };
    const [ip, ip6] = await Promise.all([readFiltering("ip"), readFiltering("ip6")]);
    return { ...network, links, filtering: { ip, ip6 } };
  }

  /** Also lists the tunnels and the other routing tables, which later snapshots keep. */
  async survey(): Promise<HostNetwork> {
    this.#survey = await surveyHost(this.netns);
    const network = await this.read();
    this.#surveyed = routedLinks(network.routes);
    return { ...network, isSurveyed: true };
  }

  /**
   * A network manager marks its routes as advertised too, but turns off the kernel's handling of
   * advertisements on its links. Its administrator has chosen those links, so their routes count.
   */
  async #trustManaged(routes: readonly Route[], links: readonly Link[]): Promise<readonly Route[]> {
    const advertised = new Set(
      routes.flatMap(({ isAdvertised, link }) => (isAdvertised ? link : [])),
    );
    const managed = new Set<number>();
    for (const { index, name } of links.filter((each) => advertised.has(each.index))) {
      if ((await this.#read(`/proc/sys/net/ipv6/conf/${name}/accept_ra`))?.trim() === "0")
        managed.add(index);
    }
    return routes.map((route) =>
      managed.has(route.link) ? { ...route, isAdvertised: false } : route,
    );
  }
}

/** Lists the host's addresses instead of the Services', so that a new Service changes no rule. */
function withoutServices(links: readonly Link[]): string[] {
  const addresses = links
    .flatMap(({ name, addresses = [] }) => (name === SERVICE_DEVICE ? [] : addresses))
    .map(({ address }) => address)
    // Each routed guest adds a link-local address, which can only be dialled on its own interface.
    .filter((address) => !address.startsWith("fe80:"));
  return [...new Set(addresses)].sort();
}

function routedLinks({ addressed, gatewayLinks }: RouteTable): string {
  return [...addressed, ...gatewayLinks].join();
}
