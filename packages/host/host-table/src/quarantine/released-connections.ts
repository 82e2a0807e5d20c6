/**
 * A quarantine only drops packets, so its connections are still established when it is lifted. Those
 * that the next policy denies must lose that state first, or they would resume.
 */

import { addressBits } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import { evaluateFlows } from "@ringwall/flow-recorder";
import {
  type AlwaysAccept,
  type Connection,
  type Conntrack,
  DIRECTIONS,
  type Direction,
  DNS,
  L4,
  listConnections,
  listEntriesOf,
} from "@ringwall/nftables";
import { quarantineRole, rulesInOrder, withRules } from "@ringwall/rendered";
import { EnforcementMode, FlowVerdict, type WorkloadPolicy } from "@ringwall/wire";
import { withAddressRulesOnly } from "../backend/address-rules.ts";
import type { OwnHostCalls } from "../backend/own-host-calls.ts";
import type { CompileOptions } from "../table/compile-options.ts";
import { deniedPeers, RULE_DIRECTIONS } from "./denied-peers.ts";
import { natsTraffic } from "./exemptions.ts";

/** The change of one workload's policy that lifts a quarantine. */
export interface Release {
  readonly workload: "host" | "guest";
  readonly addresses: ReadonlySet<string>;
  readonly from: WorkloadPolicy;
  /** Undefined for a guest that is closed. */
  readonly to: WorkloadPolicy | undefined;
  /** The traffic that the quarantine did not cut. */
  readonly spared: Readonly<Record<Direction, readonly AlwaysAccept[]>>;
}

/** What `endDeniedConnections` needs from the host. */
export interface ReleaseDeps {
  readonly conntrack: Conntrack;
  readonly localAddresses: () => readonly string[];
  /** Returns the addresses of the host's guests. Default: none. */
  readonly guestAddresses?: (() => Iterable<string>) | undefined;
  readonly ownHostCalls?: (() => OwnHostCalls | undefined) | undefined;
}

/** Returns the release that a change of the host's policy brings, if any. */
export function hostReleases(
  from: WorkloadPolicy | undefined,
  to: WorkloadPolicy,
  { alwaysAccept = [], alwaysSend = DNS, agent }: CompileOptions,
  addresses: () => readonly string[],
): Release[] {
  if (from === undefined || !mayStayDenied(from, to)) return [];
  const nats = natsTraffic(agent?.ports);
  const spared = { inbound: [...alwaysAccept, ...nats], outbound: [...alwaysSend, ...nats] };
  return [{ workload: "host", addresses: new Set(addresses()), from, to, spared }];
}

/** True if `to` can deny a connection that only the quarantines of `from` cut. */
export function mayStayDenied(from: WorkloadPolicy, to: WorkloadPolicy | undefined): boolean {
  if (deniedPeers(from).length === 0 || from === to) return false;
  if (to === undefined) return true;
  if (to.mode !== EnforcementMode.ENFORCED) return false;
  return deniedPeers(from).some(({ name, role, direction, sets }) => {
    const next = deniedPeers(to).find((each) => each.role === role && each.direction === direction);
    if (next?.name === name) return false;
    const kept = new Set(next?.sets.flatMap(({ elements }) => [...elements]));
    return sets.some(({ elements }) => [...elements].some((peer) => !kept.has(peer)));
  });
}

/**
 * Ends the connections that a lifted quarantine has cut and that the next policy denies. Returns the reason
 * if it fails, because a host must take its release all the same.
 */
export async function endDeniedConnections(
  releases: readonly Release[],
  { conntrack, localAddresses, guestAddresses, ownHostCalls }: ReleaseDeps,
): Promise<string | undefined> {
  if (releases.length === 0) return undefined;
  try {
    const tracked = await listConnections(conntrack);
    const local = new Set(localAddresses());
    const guests = new Set(guestAddresses?.());
    // A host's calls to itself and to its guests were never cut.
    const candidates = {
      outbound: tracked.filter(({ caller, callee }) => !(local.has(caller) && guests.has(callee))),
      inbound: tracked.filter(({ caller }) => !local.has(caller)),
    };
    for (const direction of DIRECTIONS) {
      const denied = await listEntriesOf(
        conntrack,
        releases.flatMap((each) =>
          findDenied(each, direction, candidates[direction], ownHostCalls?.()),
        ),
      );
      // After a deletion, the callee's next segment would count as a new outbound connection.
      const mustStay = (protocol: number) => direction === "inbound" && protocol === L4.tcp;
      await conntrack.invalidate(denied.filter(({ protocol }) => mustStay(protocol)));
      await conntrack.delete(denied.filter(({ protocol }) => !mustStay(protocol)));
    }
    return undefined;
  } catch (thrown) {
    const { message } = AgentError.from(thrown, "backend-unavailable");
    return `denied connections may resume after the quarantine: ${message}`;
  }
}

function findDenied(
  { workload, addresses, from, to, spared }: Release,
  direction: Direction,
  tracked: readonly Connection[],
  ownHostCalls: OwnHostCalls | undefined,
): Connection[] {
  const isInbound = direction === "inbound";
  const dialledPortOf = (each: Connection) =>
    addresses.has(each.dialled) ? each.dialledPort : ownHostCalls?.portOf(each);
  const own = tracked.filter((each) =>
    isInbound
      ? !addresses.has(each.caller) &&
        (addresses.has(each.callee) || dialledPortOf(each) !== undefined)
      : addresses.has(each.caller) && !addresses.has(each.callee),
  );
  const flows = own.map((each) => {
    const { protocol, caller, callee, port } = each;
    const dialledPort = isInbound ? dialledPortOf(each) : undefined;
    return {
      protocol,
      source: isInbound ? caller : callee,
      length: addressBits(caller),
      // Rules match a published port as it was dialled, and a redirected one either way.
      port: addresses.has(callee) ? port : (dialledPort ?? port),
      ...(dialledPort !== undefined && { dialledPort }),
    };
  });
  const evaluate = (policy: WorkloadPolicy) =>
    evaluateFlows(policy, spared[direction], flows, RULE_DIRECTIONS[direction]);
  const findCut = (policy: WorkloadPolicy) => {
    const rules = rulesInOrder(policy, RULE_DIRECTIONS[direction]).filter(quarantineRole);
    return evaluate(withRules(policy, rules)).map(({ deniedBy }) => deniedBy !== "");
  };
  const wasCut = findCut(from);
  if (to === undefined) return own.filter((_, at) => wasCut[at]);
  // A host's table keeps a connection on its rule's interfaces, but only while conntrack knows the caller.
  const deciding = isInbound && workload === "host" ? to : withAddressRulesOnly(to);
  const [isCut, next] = [findCut(to), evaluate(deciding)];
  return own.filter(
    (_, at) => wasCut[at] && !isCut[at] && next[at]?.verdict === FlowVerdict.NOT_ALLOWED,
  );
}
