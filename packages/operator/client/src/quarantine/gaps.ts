import {
  canIsolate,
  hasNeverEnforced,
  hostOf,
  notEnforcedReason,
  sharedNodeOf,
} from "@ringwall/analysis";
import { containsCidr, type Quarantine } from "@ringwall/policy";
import {
  AgentState,
  enforcesLatestPolicy,
  masqueradesOf,
  ProblemKind,
  readBridgeAddresses,
  readHostFacts,
  StatusReason,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";

/** Traffic that some agents let through whatever the policy says. */
export interface ExemptTraffic {
  /** As agents report it, for example `tcp/22`. */
  readonly traffic: string;
  readonly workloads: readonly string[];
}

/** What a quarantine cannot cut. All lists hold workload ids unless noted. */
export interface QuarantineGaps {
  /** Peers in another mode or without an agent. Only the host's own rules protect them. */
  readonly notEnforced: readonly string[];
  /** Enforced peers and hosts that cannot take a new policy now. */
  readonly notReachable: readonly string[];
  /** Enforced peers and hosts whose agent only writes its rules to a file. */
  readonly fileBackend: readonly string[];
  /** Quarantined workloads that no agent enforces. Only their peers' rules hold. */
  readonly withoutAgent: readonly string[];
  /** Quarantined workloads that had no address, not even a local one. */
  readonly withoutAddress: readonly string[];
  readonly alwaysAccept: readonly ExemptTraffic[];
  readonly alwaysSend: readonly ExemptTraffic[];
  /** Traffic that only processes of the agent's user may always send. */
  readonly alwaysSendAgent: readonly ExemptTraffic[];
  /** Workloads whose always-accept and always-send ports are unknown. */
  readonly unknownPorts: readonly string[];
  /** Quarantined guests, which their own hosts still reach. Absent if there are none. */
  readonly guests?: readonly string[];
  /** Guests of quarantined hosts that are not quarantined themselves. Absent if there are none. */
  readonly guestsOfHosts?: readonly string[];
  /** Guests that are quarantined, or on a quarantined host, and that their host may not filter. */
  readonly unfilteredGuests: readonly string[];
  /** Quarantined guests that peers see under the address of a host that is not quarantined. */
  readonly masqueradedGuests: readonly string[];
  /** Quarantined hosts whose bridges still forward. Absent if there are none. */
  readonly openBridges?: readonly string[];
  /** Hosts whose agent cannot cut their own or their guests' open or forwarded connections. */
  readonly oldAgents: readonly string[];
  /** False if no renderer answers, so that the quarantines may not be in force at all. */
  readonly hasRenderer: boolean;
  /** Quarantined hosts. They cannot stop containers whose packets skip nftables. */
  readonly hosts: readonly string[];
  /** Quarantined hosts whose allowed prefixes cover a guest, guest network or bridge of their own. */
  readonly hostsWithAllowedGuests: readonly string[];
  /** Quarantined workloads at which no agent is known to cut open connections. */
  readonly keepConnections: readonly string[];
}

/**
 * Finds what some quarantines leave open. `statuses` is empty if no gateway answers.
 *
 * @param frozen Agents that the commit freezes, which their status does not show yet.
 */
export function findQuarantineGaps(
  { workloads, records }: FleetSnapshot,
  statuses: readonly WorkloadStatus[],
  quarantines: readonly Quarantine[],
  hasRenderer: boolean,
  frozen: readonly string[] = [],
): QuarantineGaps {
  const hosts = new Set(quarantines.map(({ workload }) => workload));
  const byId = new Map(statuses.map((status) => [status.workload, status]));
  const notEnforced: string[] = [];
  const withoutAgent: string[] = [];
  const enforcing: string[] = [];
  for (const { workload, mode } of workloads) {
    const { id } = workload;
    // A host-network pod is a peer only as its node.
    if (sharedNodeOf(records.get(id)) !== "" && !hosts.has(id)) continue;
    const hasAgent = !hasNeverEnforced(records.get(id), byId.get(id));
    if (hasAgent && (mode === "enforced" || hosts.has(id))) enforcing.push(id);
    else (hosts.has(id) ? withoutAgent : notEnforced).push(id);
  }
  const factsOf = (id: string) => readHostFacts(byId.get(id)?.facts);
  const exempt = (list: "alwaysAccept" | "alwaysSend" | "alwaysSendAgent"): ExemptTraffic[] => {
    const entries = enforcing.flatMap((id) =>
      (factsOf(id)[list] ?? []).map((traffic) => ({ id, traffic })),
    );
    return Array.from(
      Map.groupBy(entries, ({ traffic }) => traffic),
      ([traffic, found]) => ({ traffic, workloads: [...new Set(found.map(({ id }) => id))] }),
    );
  };
  const isGuest = (id: string) => hostOf(records.get(id)) !== "";
  const guests = [...hosts].filter(isGuest);
  const guestsOfHosts = [...records.values()]
    .filter(({ id, host }) => hosts.has(host) && !hosts.has(id))
    .map(({ id }) => id);
  const notReachable = enforcing.filter((id) => frozen.includes(id) || !takesUpdates(byId.get(id)));
  const agentOf = (id: string) => hostOf(records.get(id)) || id;
  const isEnforcing = (id: string) => factsOf(agentOf(id)).notEnforcing === undefined;
  const isolates = (id: string) => canIsolate(byId.get(agentOf(id)));
  const isOld = (id: string) => isEnforcing(id) && isolates(id) === false;
  const fileBackend = enforcing.filter((id) => !isEnforcing(id));
  const openBridges = [...hosts].filter((id) =>
    byId.get(id)?.problems.includes(ProblemKind.BRIDGES_NOT_CUT),
  );
  const keepConnections = [...hosts].filter(
    (id) =>
      !hasRenderer ||
      !enforcing.includes(id) ||
      notReachable.includes(id) ||
      fileBackend.includes(id) ||
      !isolates(id),
  );
  return {
    notEnforced,
    notReachable,
    fileBackend,
    withoutAgent,
    withoutAddress: quarantines.flatMap(({ workload, addresses }) =>
      addresses.length === 0 && !records.get(workload)?.localAddresses.length ? [workload] : [],
    ),
    alwaysAccept: exempt("alwaysAccept"),
    alwaysSend: exempt("alwaysSend"),
    alwaysSendAgent: exempt("alwaysSendAgent"),
    unknownPorts: enforcing.filter((id) => !isGuest(id) && factsOf(id).alwaysAccept === undefined),
    ...(guests.length > 0 && { guests }),
    ...(guestsOfHosts.length > 0 && { guestsOfHosts }),
    unfilteredGuests: [...guests, ...guestsOfHosts].filter(
      (id) => notEnforcedReason(byId.get(id)) !== undefined,
    ),
    masqueradedGuests: guests.filter(
      (id) => !hosts.has(agentOf(id)) && masqueradesOf(byId.get(id)).length > 0,
    ),
    ...(openBridges.length > 0 && { openBridges }),
    // The quarantined workloads' agents go first, because a long list is abbreviated.
    oldAgents: [...new Set([...hosts, ...enforcing].map(agentOf))].filter(isOld),
    hasRenderer,
    hosts: [...hosts].filter((id) => !isGuest(id) && !records.get(id)?.node),
    hostsWithAllowedGuests: quarantines
      .filter((each) => allowsOwnGuests(records, each))
      .map(({ workload }) => workload),
    keepConnections,
  };
}

function allowsOwnGuests(
  records: FleetSnapshot["records"],
  { workload, allowedPrefixes }: Quarantine,
): boolean {
  const record = records.get(workload);
  if (record === undefined || allowedPrefixes.length === 0) return false;
  const own = [
    ...record.guestNetworks,
    ...readBridgeAddresses(record.attributes),
    ...[...records.values()].flatMap(({ host, addresses }) => (host === workload ? addresses : [])),
  ];
  return allowedPrefixes.some((prefix) =>
    own.some((each) => containsCidr(prefix, each) || containsCidr(each, prefix)),
  );
}

function takesUpdates(status: WorkloadStatus | undefined): boolean {
  if (status?.reason === StatusReason.BRIDGES_NOT_CUT) return true;
  return enforcesLatestPolicy(status) || status?.state === AgentState.PENDING;
}
