/** Finds the allow rules that a denied connection lacks at each of its ends. */

import type { Configuration } from "@ringwall/policy";
import { formatIcmpTypes, protocolHasPorts, protocolName } from "@ringwall/wire";
import { lastRoutesOf } from "../connections/address-classes.ts";
import type { ConnectionQuery } from "../explain/connection-paths.ts";
import type { RuleVerdict } from "../explain/explanation.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";
import { endsOf, resolveQuestion, routesAt } from "../fleet/question.ts";
import type { ConnectionVerdict } from "../fleet/verdict.ts";
import type { Target } from "../flows/ruleset-draft.ts";
import type { FlowDirection } from "../flows/stored-day.ts";

/** A connection with its verdict. */
export interface AskedConnection {
  readonly query: ConnectionQuery;
  readonly verdict: ConnectionVerdict;
  /** Set if the question named a prefix at that end. A rule then names that prefix too. */
  readonly sourcePrefix?: string | undefined;
  readonly destinationPrefix?: string | undefined;
}

/** The other end of a connection, as one end's rules see it. */
export interface RemoteEnd {
  readonly addresses: readonly string[];
  /** The workload that has the addresses. */
  readonly workload?: string | undefined;
  readonly domain?: string | undefined;
}

/** An allow rule that a workload lacks. */
export interface NeededRule {
  readonly direction: FlowDirection;
  readonly workload: string;
  readonly remote: RemoteEnd;
  readonly target: Target;
  /** Set if it must be in the admin tier, before the rule that denies the connection there. */
  readonly exception?: { readonly rule: RuleVerdict; readonly priority: number };
}

/**
 * Returns the rules for the ends that deny a connection. `isRetry` is for a connection that those did
 * not allow, as when each end allows only another IP version. It asks for a rule at both ends, and
 * for the addresses that they see in place of a prefix.
 */
export function neededRules(
  configuration: Configuration,
  fleet: FleetModel,
  { query, verdict, sourcePrefix, destinationPrefix }: AskedConnection,
  isRetry: boolean,
): NeededRule[] {
  const question = resolveQuestion(configuration, fleet, query);
  const { source, destination } = endsOf(question, verdict);
  const { outbound, addresses, domain } = verdict;
  const dialled = fleet.recordOf(question.to);
  const {
    publishedPorts = [],
    localAddresses = [],
    host = "",
  } = fleet.records.get(destination) ?? {};
  const published = publishedPorts.filter(({ protocol }) => protocol === query.protocol);
  const needed: NeededRule[] = [];
  const need = (direction: FlowDirection, workload: string, remote: RemoteEnd, port: number) => {
    const { protocol, icmpTypes } = query;
    // A rule with interfaces matches nothing for a guest.
    const canNameInterface = direction === "inbound" && !fleet.hosts.has(workload);
    const target = {
      protocol: protocolName(protocol),
      port: protocolHasPorts(protocol) ? port : undefined,
      types: icmpTypes && formatIcmpTypes(icmpTypes),
      interfaces: canNameInterface && query.interface ? [query.interface] : undefined,
    };
    const prefix = direction === "inbound" ? sourcePrefix : destinationPrefix;
    const isByPrefix = prefix !== undefined && !isRetry;
    needed.push({
      direction,
      workload,
      remote: isByPrefix ? { addresses: [prefix] } : remote,
      target,
    });
  };
  if (destination !== "" && (isRetry || verdict.rules.length === 0)) {
    // Source NAT can give the caller the addresses of its host.
    const isOwn = routesOfWorkload(fleet, source).some((route) => addresses.includes(route));
    const workload = isOwn ? source : fleet.recordOf(addresses[0] ?? source)?.id;
    const inner = published.find(({ hostPort }) => dialled?.id === host && hostPort === query.port);
    need("inbound", destination, { workload, addresses }, inner?.port ?? query.port);
  }
  if (outbound !== undefined && (isRetry || !outbound.allowed)) {
    // Other hosts call a masqueraded container at its host's address and a published port.
    const isAfar = localAddresses.length > 0 && (fleet.hosts.get(source) ?? source) !== host;
    const outer = published.find(
      ({ port }) => isAfar && dialled?.id !== host && port === query.port,
    );
    const remote = outer
      ? { workload: host, addresses: routesOfWorkload(fleet, host) }
      : { workload: dialled?.id, addresses: routesAt(question, "destination"), domain };
    need("outbound", outbound.workload, remote, outer?.hostPort ?? query.port);
  }
  return needed;
}

function routesOfWorkload(fleet: FleetModel, id: string): string[] {
  return fleet.find(id).flatMap(lastRoutesOf);
}
