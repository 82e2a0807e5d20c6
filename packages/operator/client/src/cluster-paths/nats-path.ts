import { explainConnection, FleetModel } from "@ringwall/analysis";
import { parseTestTarget, type WorkloadSpec } from "@ringwall/policy";
import { NodeRole, type WorkloadStatus } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { formatIdList } from "../text/id-list.ts";

const NATS_PORT = 4222;
const NATS = [`${NATS_PORT}/tcp`];

/** VXLAN (two ports), Geneve, IP-in-IP and WireGuard. The registry can't tell which is in use. */
const TUNNELS = ["8472/udp", "4789/udp", "6081/udp", "ip-4", "51820/udp", "51871/udp"];

/**
 * Returns the lines of a warning if enforcing these workloads cuts a node off from a NATS server: the server
 * would deny the node, or it is a pod and its node and the other would exchange no tunnel packets.
 * A node that is cut off can't receive the change that would let it back in.
 */
export function natsPathWarning(
  fleet: FleetSnapshot,
  statuses: readonly WorkloadStatus[],
  enforced: ReadonlySet<string>,
): string[] {
  const { workloads } = fleet.registry;
  const nodes = workloads.filter(({ nodeRole }) => nodeRole === NodeRole.NODE);
  const servers = workloads.filter(({ rows }) =>
    rows.some(({ port, ports }) => port === NATS_PORT || ports.includes(NATS_PORT)),
  );
  const isCut = cutBy(fleet, statuses, enforced);
  const denied = new Set<string>();
  const untunnelled = new Set<string>();
  for (const { id: node } of nodes) {
    for (const server of servers) {
      if (server.id === node || server.node === node) continue;
      const receiver = server.hostNetwork ? server.node : server.id;
      if (isCut(node, receiver, NATS)) denied.add(node);
      if (server.hostNetwork || server.node === "") continue;
      if (isCut(node, server.node, TUNNELS) || isCut(server.node, node, TUNNELS))
        untunnelled.add(node);
    }
  }
  if (denied.size + untunnelled.size === 0) return [];
  const listed = (ids: ReadonlySet<string>, ...why: readonly string[]) =>
    ids.size === 0 ? [] : [...why, `  ${formatIdList([...ids])}`];
  return [
    "this may cut nodes off from NATS, and so from any later change",
    ...listed(denied, `No rule lets these nodes reach a NATS server on ${NATS_PORT}/tcp:`),
    ...listed(
      untunnelled,
      "NATS runs in pods, and no rule allows VXLAN, Geneve or IP-in-IP between their",
      "nodes and these (apply deploy/kubernetes/node-baseline.yaml):",
    ),
    "With --confirm-within 5m, a host that is cut off reverts. A pod does not.",
  ];
}

/** Returns a test for whether some of the targets pass now, and none once the change is in force. */
function cutBy(
  fleet: FleetSnapshot,
  statuses: readonly WorkloadStatus[],
  enforced: ReadonlySet<string>,
): (from: string, to: string, targets: readonly string[]) => boolean {
  const specs = new Map(fleet.workloads.map(({ workload }) => [workload.id, workload]));
  const { exemptions } = new FleetModel(fleet.registry.workloads, statuses);
  const passes = (ends: readonly WorkloadSpec[], from: string, to: string, target: string) =>
    (parseTestTarget(target) ?? []).some(({ protocol, start }) => {
      // An agent's own connection to NATS is exempt from its host's outbound rules.
      const unfiltered = NATS.includes(target) ? (["source"] as const) : [];
      const options = { unfiltered, exemptions };
      return explainConnection(fleet.configuration, ends, from, to, start, protocol, options)
        .allowed;
    });
  return (from, to, targets) => {
    const before = [from, to].flatMap((id) => specs.get(id) ?? []);
    if (before.length < 2 || !(enforced.has(from) || enforced.has(to))) return false;
    const after = before.map((spec) =>
      enforced.has(spec.id) ? { ...spec, enforced: true } : spec,
    );
    return (
      !targets.some((target) => passes(after, from, to, target)) &&
      targets.some((target) => passes(before, from, to, target))
    );
  };
}
