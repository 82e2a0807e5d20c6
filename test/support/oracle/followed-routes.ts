/** What a TCPRoute or UDPRoute means, written straight from docs/kubernetes/routes.md. */
import type { ClusterServiceSpec, RouteSpec, Tags } from "@ringwall/policy";
import type { SplitPort } from "@ringwall/routes";
import { isUnknown } from "./cluster-endpoints.ts";
import { byBytes } from "./inventory.ts";
import { type Candidate, inUse } from "./route-endpoints.ts";

/** The calls to one port that go to one backend. */
interface Share {
  readonly key: string;
  weight: number;
  readonly level: 0;
  readonly tags: Tags;
  readonly port: SplitPort;
}

interface FollowedPart {
  readonly splits: readonly { key: string; weight: number; endpoints: string[]; port: string }[];
  readonly clusterService: { addresses: string[]; ports: string[] };
}

const OPTIONS = { hasFallback: true, refuseFailing: true, resetConnections: false };

/** Returns the part of a rendered route that applies to the ClusterIPs, unless that is nothing. */
export function followedPart(
  route: RouteSpec,
  service: ClusterServiceSpec | undefined,
  candidatesOf: (share: Share) => Candidate[],
  services: readonly ClusterServiceSpec[],
  keepNearest: (share: Share, used: readonly Candidate[]) => Candidate[],
): FollowedPart | undefined {
  if (service === undefined || service.essential || service.addresses.length === 0)
    return undefined;
  const unknown = sharesOf(route).flatMap((share) => {
    const { tags, port } = share;
    const backend = services.find(({ name }) => name === tags.service && !port.invalid);
    return isUnknown(backend, candidatesOf(share), port.dialled) ? port.dialled : [];
  });
  const shares = sharesOf(route).filter(
    ({ port }) => service.ports.includes(port.dialled) && !unknown.includes(port.dialled),
  );
  if (shares.length === 0) return undefined;
  const splits = shares.map((share) => {
    const used = service.addresses.flatMap((address) => {
      const own = candidatesOf(share).filter(
        ({ family }) => (family === 6) === address.includes(":"),
      );
      return keepNearest(share, inUse(own, OPTIONS));
    });
    const endpoints = [...new Set(used.map(({ text }) => text))].sort(byBytes);
    return { key: share.key, weight: share.weight, endpoints, port: share.port.dialled };
  });
  const ports = service.ports.filter((each) => splits.some(({ port }) => port === each));
  return { splits, clusterService: { addresses: [...service.addresses], ports } };
}

function sharesOf({ split }: RouteSpec): Share[] {
  const shares = new Map<string, Share>();
  for (const { weight, tags, port } of split) {
    if (port === undefined) continue;
    const isIdle = split.every((each) => each.port?.dialled !== port.dialled || each.weight === 0);
    if (isIdle) {
      const key = `${port.dialled} no backend`;
      shares.set(key, { key, weight: 1, level: 0, tags: {}, port });
    } else if (weight > 0) {
      const key = `${port.dialled} ${tags.service}:${port.backend}${port.invalid ? " invalid" : ""}`;
      shares.set(key, {
        key,
        weight: weight + (shares.get(key)?.weight ?? 0),
        level: 0,
        tags,
        port,
      });
    }
  }
  return [...shares.values()].sort((a, b) => byBytes(a.key, b.key));
}
