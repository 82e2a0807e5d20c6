/** Finds the hosts whose traffic changes when their agent is replaced by one with a fallback. */
import {
  type HostExemptions,
  hasOutboundRules,
  Reachability,
  restrictedFallbacks,
  SSH_FALLBACK,
} from "@ringwall/analysis";
import { type HostFacts, Protocol, readHostFacts, type WorkloadStatus } from "@ringwall/wire";
import { withSizeLimitError } from "../change/connection-effect.ts";
import { groupByPorts, type LockOut } from "../change/lock-outs.ts";
import type { FleetSnapshot } from "./fleet.ts";

const DNS_PORT = 53;
const DNS_PROTOCOLS = [Protocol.UDP, Protocol.TCP];
/** The TCP ports that the packages and the chart always accepted up to 0.8.0. An upgrade makes them a fallback. */
const OLD_DEFAULTS = [[22], [22, 2379, 2380, 6443, 10250]];

/** What changes on enforced hosts whose agent has no fallback yet. */
export interface UpgradeChanges {
  /** The ports that only the old default keeps open to everyone. */
  readonly closing: readonly LockOut[];
  /**
   * The hosts whose outbound rules will also filter DNS, except to their resolvers. Those agents report no
   * resolvers and record no DNS, so it is not known whether they ask other servers.
   */
  readonly dns: readonly string[];
}

/** Throws OperatorError. */
export function findUpgradeChanges(
  fleet: FleetSnapshot,
  statuses: readonly WorkloadStatus[],
): UpgradeChanges {
  const enforced = new Set(
    fleet.workloads.flatMap(({ workload, mode }) => (mode === "enforced" ? workload.id : [])),
  );
  const old = new Map(
    statuses
      .filter(({ workload }) => enforced.has(workload))
      .map(({ workload, facts }) => [workload, readHostFacts(facts)] as const)
      .filter(([, facts]) => facts.alwaysAccept && !facts.fallback && !facts.notEnforcing),
  );
  if (old.size === 0) return { closing: [], dns: [] };
  const workloads = fleet.workloads.map(({ workload }) => workload);
  const exemptions = new Map(
    [...old].flatMap(([id, facts]) => upgraded(facts).map((each) => [id, each])),
  );
  const closing = withSizeLimitError(() =>
    restrictedFallbacks(fleet.configuration, workloads, exemptions),
  );
  const senders = [...old].flatMap(([id, { alwaysSend }]) =>
    alwaysSend?.includes(`udp/${DNS_PORT}`) ? id : [],
  );
  const filtered = withSizeLimitError(() => filteringDns(fleet, new Set(senders)));
  return { closing: groupByPorts(closing), dns: filtered };
}

const AS_FALLBACKS = OLD_DEFAULTS.map((ports) => ({
  list: ports
    .map((port) => `tcp/${port}`)
    .sort()
    .join(),
  exemptions: {
    ...SSH_FALLBACK,
    inbound: {
      absolute: [],
      fallback: [
        { protocol: Protocol.TCP, ports: ports.map((port) => ({ start: port, end: port })) },
      ],
    },
  },
}));

/** A list that an administrator wrote stays absolute. */
function upgraded({ alwaysAccept = [] }: HostFacts): HostExemptions[] {
  const own = alwaysAccept.toSorted().join();
  return AS_FALLBACKS.flatMap(({ list, exemptions }) => (list === own ? exemptions : []));
}

/** Returns those of the hosts whose outbound rules deny DNS to some address. */
function filteringDns(
  { configuration, workloads }: FleetSnapshot,
  ids: ReadonlySet<string>,
): string[] {
  if (!hasOutboundRules(configuration)) return [];
  const reach = new Reachability(
    configuration,
    workloads.map(({ workload }) => workload),
  );
  return workloads.flatMap(({ workload: { id } }, at) =>
    !ids.has(id) || DNS_PROTOCOLS.every((protocol) => reach.sendsAnywhere(at, protocol, DNS_PORT))
      ? []
      : id,
  );
}
