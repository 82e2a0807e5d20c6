import { type ConnectionExplanation, explainConnection } from "@ringwall/analysis";
import {
  ALL_PORTS,
  containsCidr,
  formatTargets,
  isAddress,
  type PortRange,
} from "@ringwall/policy";
import {
  icmpPorts,
  Presence,
  Protocol,
  protocolHasPorts,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import { alwaysAcceptOf, alwaysSendOf, overlaps, unknownPortsText } from "./always-accept.ts";
import type { ConnectionQuery } from "./connection-query.ts";
import {
  hasNeverEnforced,
  hostOf,
  isEnforcementUnknown,
  notEnforcedReason,
  sharedNodeOf,
} from "./enforcement.ts";
import type { FleetSnapshot } from "./fleet.ts";

export type { ConnectionQuery } from "./connection-query.ts";

/** What happens to a connection, by the rules and by what the agents of its ends report. */
export interface ConnectionVerdict extends Omit<ConnectionExplanation, "by"> {
  /**
   * Why it passes, or `none`. `always-accept` and `always-send`: an agent keeps the port open.
   * `no-agent`: the rules would deny it, but no agent has ever installed a policy on that end.
   * `own-host`: the destination is a guest, and the source is its host or the guest itself.
   */
  readonly by: ConnectionExplanation["by"] | Exemption["by"] | "own-host";
  /** True if the port is open to everyone, even if a rule allows it too. Null if that is unknown. */
  readonly alwaysAccept: boolean | null;
  /**
   * Present if it is denied only at ends that may not apply the current rules: the agent is too old,
   * a guest's host is offline, or source NAT may give a pod its node's address.
   */
  readonly mayPass?: true;
  /** Caveats about the agents, one sentence each. */
  readonly notes: readonly string[];
}

/** The reason why one end lets a connection through whatever its rules say. */
interface Exemption {
  readonly end: "source" | "destination";
  readonly by: "always-accept" | "always-send" | "no-agent";
  readonly why: string;
}

/** What an agent reports about a connection. `caveats` matter only if the rules deny it. */
interface AgentReport {
  readonly exemption?: Exemption;
  readonly caveats: readonly string[];
}

/**
 * Explains a connection. `status` is that of the workload `to`, if a gateway has one. `statusOf`
 * supplies those of the source and of a destination given by address. Throws ExplainError.
 */
export function connectionVerdict(
  fleet: FleetSnapshot,
  status: WorkloadStatus | undefined,
  query: ConnectionQuery,
  statusOf: (id: string) => WorkloadStatus | undefined = () => undefined,
): ConnectionVerdict {
  const nodeOf = (id: string) => {
    const node = sharedNodeOf(fleet.records.get(id));
    return fleet.records.has(node) ? node : id;
  };
  const [from, to] = [nodeOf(query.from), nodeOf(query.to)];
  const asked = { ...query, from, to };
  const verdict = withSourceNat(
    fleet,
    asked,
    verdictOfEnds(fleet, to === query.to ? status : statusOf(to), asked, statusOf),
  );
  if (from === query.from && to === query.to) return verdict;
  const shared = [query.from, query.to]
    .filter((id) => nodeOf(id) !== id)
    .map((id) => `${id} is on the network of ${nodeOf(id)}, and counts as that node`);
  const destination = to === query.to ? {} : { destination: to };
  return { ...verdict, ...destination, notes: [...shared, ...verdict.notes] };
}

/**
 * Adds a caveat if a pod calls a host whose rules treat the pod and its node differently. Most
 * clusters masquerade traffic to anything but pods, and the registry can't tell which do.
 */
function withSourceNat(
  fleet: FleetSnapshot,
  { from, to, port, protocol, icmpTypes }: ConnectionQuery,
  verdict: ConnectionVerdict,
): ConnectionVerdict {
  const pod = recordOf(fleet, from);
  const called = fleet.records.get(verdict.destination ?? to);
  if (!pod?.node || pod.host === "" || called?.node !== "" || called.id === pod.host)
    return verdict;
  if (!fleet.records.has(pod.host) || verdict.alwaysAccept === true) return verdict;
  const workloads = fleet.workloads.map(({ workload }) => workload);
  const asNode = explainConnection(fleet.configuration, workloads, pod.host, to, port, protocol, {
    icmpTypes,
  });
  const acceptsNode = asNode.rules.length > 0;
  if (acceptsNode === verdict.rules.length > 0) return verdict;
  const { outbound } = verdict;
  const isSent = outbound === undefined || outbound.allowed || outbound.mode !== "enforced";
  const notes = [
    ...verdict.notes,
    "if the cluster masquerades this traffic (source NAT), it comes from the node:",
    `the rules of ${called.id} ${acceptsNode ? "allow" : "do not allow"} it from ${pod.host}`,
  ];
  return { ...verdict, ...(!verdict.allowed && acceptsNode && isSent && { mayPass: true }), notes };
}

/** Returns the record of the workload with this id or address. */
function recordOf({ records }: FleetSnapshot, name: string): WorkloadRecord | undefined {
  if (!isAddress(name)) return records.get(name);
  return [...records.values()].find(
    ({ addresses, presence }) =>
      presence !== Presence.EXPIRED && addresses.some((each) => containsCidr(each, name)),
  );
}

/** Says why no rule applies, if a guest is called by its own host or by itself. */
function ownHostReason(
  fleet: FleetSnapshot,
  from: string,
  guest: string | null,
): string | undefined {
  const host = hostOf(fleet.records.get(guest ?? ""));
  const source = host === "" ? undefined : recordOf(fleet, from)?.id;
  if (source === undefined || (source !== host && source !== guest)) return undefined;
  return source === host
    ? `${host} is the host of ${guest}, and always reaches it`
    : "a guest always reaches itself";
}

function verdictOfEnds(
  fleet: FleetSnapshot,
  status: WorkloadStatus | undefined,
  query: ConnectionQuery,
  statusOf: (id: string) => WorkloadStatus | undefined,
): ConnectionVerdict {
  const { from, to, port, protocol, icmpTypes } = query;
  const workloads = fleet.workloads.map(({ workload }) => workload);
  const explain = (unfiltered: readonly Exemption["end"][] = []) =>
    explainConnection(fleet.configuration, workloads, from, to, port, protocol, {
      icmpTypes,
      unfiltered,
    });
  const explained = explain();
  const { destination = to, outbound } = explained;
  const ownHost = ownHostReason(fleet, from, destination);
  if (ownHost !== undefined) {
    const passes = { ...explained, allowed: true, alwaysAccept: false, uncovered: [] };
    return explained.by === "rule"
      ? { ...passes, notes: [] }
      : { ...passes, by: "own-host", reason: `passes: ${ownHost}`, notes: [ownHost] };
  }
  const theirs = destination === null ? undefined : (status ?? statusOf(destination));
  const receiver =
    destination === null ? undefined : receiverReport(fleet, destination, theirs, query);
  const isSendDenied =
    outbound !== undefined &&
    (explained.by !== "rule" || outbound.uncovered.length > 0) &&
    outbound.deniedBy !== undefined;
  const sender = isSendDenied
    ? senderReport(fleet, outbound.workload, statusOf(outbound.workload), query)
    : undefined;
  const exemptions = [sender?.exemption, receiver?.exemption].flatMap((each) => each ?? []);
  const isAccepted = receiver?.exemption?.by === "always-accept";
  const isGuest = hostOf(fleet.records.get(destination ?? "")) !== "";
  const isUnknown =
    receiver !== undefined && !receiver.exemption && !isGuest && !alwaysAcceptOf(theirs);
  const verdict = { ...explained, alwaysAccept: isUnknown ? null : isAccepted };
  const notes = exemptions.map(({ why }) => why);
  if (explained.by === "rule") {
    if (isAccepted) {
      const uncovered = outbound === undefined ? [] : explained.uncovered;
      return { ...verdict, uncovered, notes, reason: `${explained.reason}; ${notes.join("; ")}` };
    }
    if (notes.length === 0 && explained.mode !== "enforced" && explained.uncovered.length > 0) {
      notes.push(`addresses that no rule allows pass too: ${explained.mode} mode denies nothing`);
    }
    return { ...verdict, notes };
  }
  const passes =
    explained.allowed ||
    (exemptions.length > 0 && explain(exemptions.map(({ end }) => end)).allowed);
  if (!passes) {
    const caveats = [sender, receiver].flatMap((each) => each?.caveats ?? []);
    const isInDoubt = (id: string, own: WorkloadStatus | undefined) =>
      isFrozen(own) || isEnforcementUnknown(fleet.records.get(id), own);
    const doubted = [
      ...(outbound && isInDoubt(outbound.workload, statusOf(outbound.workload))
        ? (["source"] as const)
        : []),
      ...(destination !== null && isInDoubt(destination, theirs) ? (["destination"] as const) : []),
    ];
    const mayPass =
      doubted.length > 0 && explain([...doubted, ...exemptions.map(({ end }) => end)]).allowed;
    return { ...verdict, ...(mayPass && { mayPass }), notes: [...notes, ...caveats] };
  }
  // The source's exemption comes first, and is present only if its rules deny the connection.
  const by = exemptions.find((each) => each.by !== "no-agent" || !explained.allowed)?.by;
  if (by === undefined) return { ...verdict, notes };
  if (by === "no-agent") notes.unshift("the rules would deny it, but nothing enforces them");
  const reason = `passes: ${notes.join(by === "no-agent" ? ": " : "; ")}`;
  return { ...verdict, allowed: true, by, uncovered: [], reason, notes };
}

function receiverReport(
  fleet: FleetSnapshot,
  id: string,
  status: WorkloadStatus | undefined,
  query: ConnectionQuery,
): AgentReport {
  const end = "destination";
  const record = fleet.records.get(id);
  if (hasNeverEnforced(record, status)) return withoutAgent(end, id, status);
  if (hostOf(record) !== "") return guestReport(record, status);
  const ports = alwaysAcceptOf(status);
  const open = exemptPart(ports, query);
  if (open !== undefined) {
    const why = `${open} is open to everyone: it is an always-accept port of ${id}`;
    return { exemption: { end, by: "always-accept", why }, caveats: [] };
  }
  return {
    caveats: [...(ports ? [] : [unknownPortsText([id])]), ...enforcementCaveats(id, status)],
  };
}

function senderReport(
  fleet: FleetSnapshot,
  id: string,
  status: WorkloadStatus | undefined,
  query: ConnectionQuery,
): AgentReport {
  const end = "source";
  const record = fleet.records.get(id);
  if (hasNeverEnforced(record, status)) return withoutAgent(end, id, status);
  if (hostOf(record) !== "") return guestReport(record, status);
  const ports = alwaysSendOf(status);
  const open = exemptPart(ports, query);
  if (open !== undefined) {
    const why = `${open} is always let out: it is an always-send port of ${id}`;
    return { exemption: { end, by: "always-send", why }, caveats: [] };
  }
  const caveats = enforcementCaveats(id, status);
  if (ports === undefined) {
    caveats.push(`${id} has not reported always-send ports: its agent is offline or too old`);
  } else if (exemptPart(alwaysSendOf(status, "agent"), query) !== undefined) {
    caveats.push(`processes of the agent's user on ${id} can always send to this port`);
  }
  return { caveats };
}

/** A guest has no always-accept or always-send ports. */
function guestReport(
  record: WorkloadRecord | undefined,
  status: WorkloadStatus | undefined,
): AgentReport {
  const caveat = `${hostOf(record)}, the host of ${record?.id}, is offline, so this may still pass`;
  return { caveats: isEnforcementUnknown(record, status) ? [caveat] : [] };
}

function withoutAgent(
  end: Exemption["end"],
  id: string,
  status: WorkloadStatus | undefined,
): AgentReport {
  const reason = notEnforcedReason(status);
  const why =
    reason === undefined ? `no agent has ever installed a policy on ${id}` : `${id}: ${reason}`;
  return { exemption: { end, by: "no-agent", why }, caveats: [] };
}

function isFrozen(status: WorkloadStatus | undefined): boolean {
  return status?.detail.startsWith("agent too old") === true;
}

function enforcementCaveats(id: string, status: WorkloadStatus | undefined): string[] {
  if (isFrozen(status)) {
    return [`the agent of ${id} is too old for these rules, so this may still pass`];
  }
  if (status?.facts.backend !== "file") return [];
  return [`the agent of ${id} only writes its rules to a file (--backend file)`];
}

/** Names the part of the traffic in question that an agent exempts. Undefined if there is none. */
function exemptPart(
  exempt: readonly PortRange[] | undefined,
  { protocol, port, icmpTypes }: ConnectionQuery,
): string | undefined {
  const types = icmpTypes === undefined ? [ALL_PORTS] : icmpPorts(icmpTypes);
  const spans = protocol === Protocol.ICMP ? types : [{ start: port, end: port }];
  const asked = spans.map((span) => ({ protocol, ...span }));
  const found = (exempt ?? []).filter((range) => overlaps(asked, range));
  if (found.length === 0) return undefined;
  return protocolHasPorts(protocol) ? "the port" : formatTargets(found);
}
