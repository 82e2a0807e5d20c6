/** Finds out how a Kubernetes node reaches the pods of other nodes. */
import { text } from "node:stream/consumers";
import { addressBits, packetCidr, prefixMatcher } from "@ringwall/addresses";
import { listAllRoutes, listLinks, type Netns, type Route } from "@ringwall/host-network";
import { FAMILIES, familyOf } from "@ringwall/nftables";
import type { NodeNetwork, Tunnel } from "@ringwall/wire";

// An ESM import would load Node's WebSocket client too, which takes 11 MiB.
const { get } = process.getBuiltinModule("node:http");

const TUNNEL_KINDS = ["vxlan", "ipip", "geneve", "wireguard"];
/** kube-proxy shows its settings at its default metrics address, in every mode. */
const KUBE_PROXY_SETTINGS = "http://127.0.0.1:10249/configz";
const TIMEOUT_MS = 3000;

/** Never rejects. What cannot be read stays as it was in `former`. */
export async function inspectNodeNetwork(former: NodeNetwork): Promise<NodeNetwork> {
  return {
    tunnels: await readTunnels(undefined).catch(() => former.tunnels),
    bridges: await readBridges().catch(() => former.bridges),
    masqueradesServices: await readMasqueradeAll().catch(() => former.masqueradesServices),
  };
}

/** Lists the tunnels that have both a route and an address. */
export async function readTunnels(netns: Netns): Promise<Tunnel[]> {
  const tunnels: Tunnel[] = [];
  let routes: readonly Route[] | undefined;
  for (const link of await listLinks(netns)) {
    if (!link.isUp || !TUNNEL_KINDS.includes(link.kind)) continue;
    const kind = link.kind === "vxlan" ? `vxlan/${link.udpPort}` : link.kind;
    const addresses = (link.addresses ?? []).flatMap((each) => (each.isGlobal ? each.address : []));
    // The kernel takes an interface's first address as the source.
    for (const family of FAMILIES) {
      const source = addresses.find((each) => familyOf(each) === family);
      if (source === undefined) continue;
      routes ??= await listAllRoutes(netns);
      const targets = routes
        .filter((route) => route.link === link.index && familyOf(route.prefix) === family)
        .map(({ prefix }) => prefix)
        .filter((prefix) => !/^fe80:|\/0$/.test(prefix));
      if (targets.some((each) => each !== `${source}/${addressBits(source)}`))
        tunnels.push({ kind, source, prefix: coveringPrefix(source, targets) });
    }
  }
  return tunnels;
}

async function readBridges(): Promise<string[]> {
  return (await listLinks(undefined))
    .flatMap(({ kind, isUp, addresses = [] }) => (kind === "bridge" && isUp ? addresses : []))
    .filter(({ isGlobal }) => isGlobal)
    .map(({ address, length }) => packetCidr(`${address}/${length}`));
}

function coveringPrefix(source: string, targets: readonly string[]): string {
  for (let length: number = addressBits(source); ; length -= 1) {
    const prefix = packetCidr(`${source}/${length}`);
    if (length === 0 || targets.every(prefixMatcher([prefix]))) return prefix;
  }
}

/** A change of these settings sends no event. `fetch` would keep timers running between the calls. */
async function readMasqueradeAll(): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined;
  const settings = await new Promise<string>((resolve, reject) => {
    const request = get(KUBE_PROXY_SETTINGS, { agent: false }, (body) => resolve(text(body)));
    request.on("error", reject);
    timer = setTimeout(() => request.destroy(new Error("no answer")), TIMEOUT_MS);
  }).finally(() => clearTimeout(timer));
  // The setting has moved between releases, and changed its case.
  return /"masqueradeAll":\s*true/i.test(settings);
}
