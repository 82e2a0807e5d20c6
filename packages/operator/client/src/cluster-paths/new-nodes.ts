import { connectionVerdict, FleetModel } from "@ringwall/analysis";
import { NODE_LABEL } from "@ringwall/kubernetes";
import { type Configuration, findQuarantines } from "@ringwall/policy";
import {
  Protocol,
  parseProtocol,
  readNodeNetwork,
  type Tunnel,
  type WorkloadRecord,
} from "@ringwall/wire";

/** Each question reads all rulesets, and nodes mostly share theirs. */
const MAX_ASKED_NODES = 20;

/**
 * Returns nodes that would drop a new node's tunnel. That has no labels until it has joined, so only a
 * rule by prefix can admit it.
 */
export function findClosedToNewNodes(
  configuration: Configuration,
  records: readonly WorkloadRecord[],
): WorkloadRecord[] {
  const quarantined = new Set(findQuarantines(configuration).map(({ workload }) => workload));
  const nodes = records
    .filter(({ id, labels }) => NODE_LABEL in labels && !quarantined.has(id))
    .slice(0, MAX_ASKED_NODES);
  return nodes.filter((node, at) => {
    // Another node's addresses stand for those of a new one.
    const { addresses = [] } = nodes.at(at - 1) ?? {};
    const alone = new FleetModel([node]);
    const queries = readNodeNetwork(node.attributes).tunnels.flatMap((tunnel) =>
      outerTraffic(tunnel).flatMap((traffic) =>
        addresses.map((from) => ({ ...traffic, from: from.replace(/\/.*/, ""), to: node.id })),
      ),
    );
    return (
      queries.length > 0 &&
      !queries.some((query) => connectionVerdict(configuration, alone, query).allowed)
    );
  });
}

function outerTraffic({ kind }: Tunnel): { protocol: Protocol; port: number }[] {
  if (kind === "ipip")
    return [{ protocol: parseProtocol("ip-4") ?? Protocol.UNSPECIFIED, port: 0 }];
  const port = /^vxlan\/(\d{1,5})$/.exec(kind)?.[1];
  return port === undefined ? [] : [{ protocol: Protocol.UDP, port: Number(port) }];
}
