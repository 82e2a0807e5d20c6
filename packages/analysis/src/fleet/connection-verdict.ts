import { type Configuration, isCidr } from "@ringwall/policy";
import { hostRoute } from "../connections/address-classes.ts";
import type { ConnectionQuery } from "../explain/connection-paths.ts";
import { explainConnection } from "../explain/explain-connection.ts";
import type { ConnectionExplanation } from "../explain/explanation.ts";
import { type AgentReport, agentReport, type Exemption } from "./agent-report.ts";
import type { FleetModel } from "./fleet-model.ts";
import { type ServiceTarget, translate } from "./translation.ts";

/** What happens to a connection, by the rules and by what the agents of its ends report. */
export interface ConnectionVerdict extends Omit<ConnectionExplanation, "by"> {
  /**
   * Why it passes, or `none`. `always-accept` and `always-send`: an agent keeps the port open.
   * `no-agent`: the rules would deny it, but no agent has ever installed a policy on that end.
   * `own-host`: the source is the destination itself, or the host of that guest.
   */
  readonly by: ConnectionExplanation["by"] | Exemption["by"] | "own-host";
  /** True if the port is open to everyone, even if a rule allows it too. Null if that is unknown. */
  readonly alwaysAccept: boolean | null;
  /**
   * Present if it is denied only at ends that may not apply the current rules: the agent is too old,
   * a guest's host is offline, or source NAT may give a pod its node's address. Also present if only
   * some endpoints of a service deny it.
   */
  readonly mayPass?: true;
  /** Caveats about the agents, one sentence each. */
  readonly notes: readonly string[];
  /** Present if a service's address was dialled. The other fields describe its least open endpoint. */
  readonly service?: string;
  readonly endpoints?: readonly (ServiceTarget & Pick<ConnectionVerdict, "allowed" | "by">)[];
}

/** Explains a connection. One to a service passes if it does to every endpoint. Throws ExplainError. */
export function connectionVerdict(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
): ConnectionVerdict {
  const translation = translate(configuration, fleet, query);
  if (translation === undefined) return directVerdict(configuration, fleet, query);
  const { service } = translation;
  const all = translation.endpoints.map((target) => ({
    target,
    ...directVerdict(configuration, fleet, { ...query, to: target.address, port: target.port }),
  }));
  const openness = ({ allowed, by }: ConnectionVerdict) => Number(allowed) + Number(by === "rule");
  const { target, ...verdict } = all.reduce((a, b) => (openness(b) < openness(a) ? b : a));
  const passing = all.filter(({ allowed }) => allowed).length;
  const mayPass = !verdict.allowed && all.some((each) => each.allowed || each.mayPass);
  return {
    ...verdict,
    ...(mayPass && { mayPass }),
    service,
    endpoints: all.map(({ target, allowed, by }) => ({ ...target, allowed, by })),
    notes: [
      `the service ${service} sends it to ${target.workload}, port ${target.port}`,
      ...(all.length > 1 ? [`it passes to ${passing} of the ${all.length} endpoints`] : []),
      ...verdict.notes,
    ],
  };
}

function directVerdict(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
): ConnectionVerdict {
  const [from, to] = [fleet.networkOwnerOf(query.from), fleet.networkOwnerOf(query.to)];
  const asked = { ...query, from, to };
  const direct = verdictOfEnds(configuration, fleet, asked);
  const verdict = withSourceNat(configuration, fleet, asked, direct);
  const shared = [query.from, query.to]
    .filter((id) => fleet.networkOwnerOf(id) !== id)
    .map((id) => `${id} is on the network of ${fleet.networkOwnerOf(id)}, and counts as that node`);
  const notes = [...shared, ...verdict.notes];
  return { ...verdict, ...(to !== query.to && { destination: to }), notes };
}

/** Asks the rules, as if the `open` ends were not enforced. */
function explain(
  configuration: Configuration,
  fleet: FleetModel,
  { from, to, port, protocol, icmpTypes }: ConnectionQuery,
  open: readonly AgentReport[] = [],
): ConnectionExplanation {
  // Only the holders of the ends' addresses matter, which keeps a service with many endpoints cheap.
  const ends = [from, to].flatMap((name) => fleet.find(name));
  const sharing = ends.flatMap(({ addresses }) => addresses.flatMap((each) => fleet.find(each)));
  const isPrefix = isCidr(to) && hostRoute(to) === undefined;
  const workloads = isPrefix ? fleet.workloads : [...new Set([...ends, ...sharing])];
  const options = { icmpTypes, unfiltered: open.map(({ end }) => end) };
  return explainConnection(configuration, workloads, from, to, port, protocol, options);
}

/**
 * Adds a caveat if a pod calls a host whose rules treat the pod and its node differently. Most
 * clusters masquerade traffic to anything but pods, and the registry can't tell which do.
 */
function withSourceNat(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
  verdict: ConnectionVerdict,
): ConnectionVerdict {
  const pod = fleet.recordOf(query.from);
  const called = fleet.records.get(verdict.destination ?? query.to);
  if (!pod?.node || pod.host === "" || called?.node !== "" || called.id === pod.host)
    return verdict;
  if (!fleet.records.has(pod.host) || verdict.alwaysAccept === true) return verdict;
  const asNode = explain(configuration, fleet, { ...query, from: pod.host });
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

function verdictOfEnds(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
): ConnectionVerdict {
  const explained = explain(configuration, fleet, query);
  const { destination = query.to, outbound } = explained;
  const source = fleet.recordOf(query.from)?.id;
  const host = fleet.hosts.get(destination ?? "");
  if (source !== undefined && (source === host || source === destination)) {
    const ownHost =
      source === host
        ? `${host} is the host of ${destination}, and always reaches it`
        : "a workload always reaches itself";
    const passes = { ...explained, allowed: true, alwaysAccept: false, uncovered: [] };
    return explained.by === "rule"
      ? { ...passes, notes: [] }
      : { ...passes, by: "own-host", reason: `passes: ${ownHost}`, notes: [ownHost] };
  }
  const receiver =
    destination === null ? undefined : agentReport(fleet, "destination", destination, query);
  const isSendDenied =
    outbound !== undefined &&
    (explained.by !== "rule" || outbound.uncovered.length > 0) &&
    outbound.deniedBy !== undefined;
  const sender = isSendDenied ? agentReport(fleet, "source", outbound.workload, query) : undefined;
  const reports = [sender, receiver].flatMap((each) => each ?? []);
  const exemptions = reports.flatMap(({ exemption }) => exemption ?? []);
  const isAccepted = receiver?.exemption?.by === "always-accept";
  const isUnknown =
    destination !== null && !receiver?.exemption && !host && !fleet.alwaysAccept.has(destination);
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
  const passesWithout = (open: readonly AgentReport[]) =>
    open.length > 0 && explain(configuration, fleet, query, open).allowed;
  if (!explained.allowed && !passesWithout(reports.filter(({ exemption }) => exemption))) {
    const caveats = reports.flatMap((each) => each.caveats);
    const mayPass = passesWithout(reports.filter((each) => each.exemption || each.isInDoubt));
    return { ...verdict, ...(mayPass && { mayPass }), notes: [...notes, ...caveats] };
  }
  // The source's exemption comes first, and is present only if its rules deny the connection.
  const by = exemptions.find((each) => each.by !== "no-agent" || !explained.allowed)?.by;
  if (by === undefined) return { ...verdict, notes };
  if (by === "no-agent") notes.unshift("the rules would deny it, but nothing enforces them");
  const reason = `passes: ${notes.join(by === "no-agent" ? ": " : "; ")}`;
  return { ...verdict, allowed: true, by, uncovered: [], reason, notes };
}
