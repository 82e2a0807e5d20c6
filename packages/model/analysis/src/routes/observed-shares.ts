import { packetCidr } from "@ringwall/addresses";
import { portsOfSplit, servedPorts } from "@ringwall/engine";
import { serviceOf } from "@ringwall/routes";
import { FlowAnswer } from "@ringwall/wire";
import type { ObservedFlow } from "../flows/stored-day.ts";
import type { ResolvedRoute } from "./resolved-route.ts";
import type { RouteModel } from "./route-model.ts";
import { portText } from "./route-texts.ts";
import { splitName } from "./route-warnings.ts";
import { isInSplit } from "./split-endpoints.ts";

const IP_PROTOCOLS = { tcp: 6, udp: 17 } as const;
const OTHERS = "other endpoints";

/** A part of a route, with its share of the calls from 0 to 1, and the connections that it got. */
export interface ObservedShare {
  readonly name: string;
  readonly declared: number;
  /** The dialled port to which `declared` applies, if it is a backend of a followed route. */
  readonly dialled?: string;
  connections: number;
}

/** A route's parts, and the part of each `workload protocol port`. */
interface Parts {
  readonly parts: readonly ObservedShare[];
  readonly bySocket: ReadonlyMap<string, ObservedShare | undefined>;
}

/**
 * Assigns its callers' outbound flows to a route's splits, or for the implicit route, to its endpoints. Only
 * the present endpoints count, and one that is in several splits counts for the first. A flow does not say what
 * was dialled, so direct calls count too.
 */
export function observedShares(
  model: RouteModel,
  route: ResolvedRoute,
  flows: Iterable<ObservedFlow>,
): ObservedShare[] {
  const { parts, bySocket } = route.route?.followed
    ? backendParts(model, route)
    : splitParts(model, route);
  const inSlices = sliceParts(model, route, parts);
  for (const { source, protocol, port, answer, connections } of flows) {
    const part =
      bySocket.get(`${source.party.workload} ${protocol} ${port}`) ??
      inSlices.get(`${source.cidr} ${protocol} ${port}`);
    // Of an unanswered flow, every packet is counted.
    if (part !== undefined && answer !== FlowAnswer.UNANSWERED) part.connections += connections;
  }
  return parts.filter(({ name, connections }) => name !== OTHERS || connections > 0);
}

/** Returns the part of each `prefix protocol port` in a hand-written slice. `parts` start with the splits. */
function sliceParts(
  model: RouteModel,
  { route, splits }: ResolvedRoute,
  parts: Parts["parts"],
): Parts["bySocket"] {
  const entries = (route?.clusterIP ? splits : []).flatMap(({ tags, port }, at) =>
    model.endpoints
      .slicesIn(tags)
      .flatMap(({ row }) =>
        portsOfSplit(row, port).map(
          (each) =>
            [
              `${packetCidr(row.address)} ${IP_PROTOCOLS[each.protocol]} ${each.port}`,
              parts[at],
            ] as const,
        ),
      ),
  );
  return new Map(entries.reverse());
}

/** Each split of a followed route has a share of its own port. */
function backendParts(model: RouteModel, { splits, ports }: ResolvedRoute): Parts {
  const bySocket = new Map<string, ObservedShare>();
  const parts = splits.map((split, at) => {
    const port = ports.find((each) => portText(each) === split.port?.dialled);
    const name = `${split.key}${port?.refusedSplits?.includes(at) ? " (refused)" : ""}`;
    const dialled = split.port?.dialled ?? "";
    const part = { name, dialled, declared: port?.shares[at] ?? 0, connections: 0 };
    for (const server of model.serversOf(serviceOf(split.tags) ?? "")) {
      const rows = server.workload.rows.filter((row) => isInSplit(split.tags, server, row));
      for (const served of rows.flatMap((row) => portsOfSplit(row, split.port))) {
        const socket = `${server.workload.id} ${IP_PROTOCOLS[served.protocol]} ${served.port}`;
        if (!bySocket.has(socket)) bySocket.set(socket, part);
      }
    }
    return part;
  });
  return { parts, bySocket };
}

function splitParts(model: RouteModel, route: ResolvedRoute): Parts {
  const { service, splits } = route;
  const port = route.ports.find(({ isSecondary }) => !isSecondary);
  const parts = new Map<string, ObservedShare>();
  const partOf = (name: string, declared: number) =>
    parts.get(name) ?? parts.set(name, { name, declared, connections: 0 }).get(name);
  const ofSplits = route.route
    ? splits.map((split, at) => {
        const name = `${splitName(service, split)}${split.level ? ` (fallback ${split.level})` : ""}`;
        return partOf(name, port?.shares[at] ?? 0);
      })
    : [];
  const shares = new Map<string, number>();
  for (const { workload, share } of port?.endpoints ?? [])
    shares.set(workload, (shares.get(workload) ?? 0) + share);
  const bySocket = new Map<string, ObservedShare | undefined>();
  for (const name of new Set([service, ...splits.flatMap(({ tags }) => serviceOf(tags) ?? [])])) {
    for (const server of model.serversOf(name)) {
      const { id, rows } = server.workload;
      for (const row of rows.filter((each) => each.service === name)) {
        const at = splits.findIndex(({ tags }) => isInSplit(tags, server, row));
        if (at < 0 && name !== service) continue;
        const part = route.route
          ? (ofSplits[at] ?? partOf(OTHERS, 0))
          : partOf(id, shares.get(id) ?? 0);
        for (const served of servedPorts(row))
          bySocket.set(`${id} ${IP_PROTOCOLS[served.protocol]} ${served.port}`, part);
      }
    }
  }
  return { parts: [...parts.values()], bySocket };
}
