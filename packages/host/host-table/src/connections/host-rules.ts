import {
  ADDRESSED,
  agentExemptions,
  type Connection,
  DIRECT_CALL,
  DNS,
  HANDSHAKE_SEEN,
  HOST_LABELS,
  hasLabel,
  LEFT_TO_GUEST,
  TO_GUEST,
  TO_RESOLVER,
  TO_SERVICE,
} from "@ringwall/nftables";
import { readAdmittedProjects } from "@ringwall/rendered";
import { EnforcementMode, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";
import type { OwnHostCalls } from "../backend/own-host-calls.ts";
import type { EngineSurvey } from "../direct/engine-survey.ts";
import { natsTraffic } from "../quarantine/exemptions.ts";
import type { CompileOptions } from "../table/compile-options.ts";
import type { Checker, ConnectionRules, Filter } from "./connection-rules.ts";

/** What the host's rules need to know of its guests. */
export interface HostGuests {
  /** Returns their addresses. */
  readonly guestAddresses?: (() => Iterable<string>) | undefined;
  /** Returns what knows their routed calls to this host. */
  readonly ownHostCalls?: (() => OwnHostCalls | undefined) | undefined;
  /** Returns a test for the calls that their table exempts from the host's rules. */
  readonly exemptCalls?: (() => ((call: Connection) => boolean) | undefined) | undefined;
  /** Follows the containers' networks. Without it, only their bridges' names count. */
  readonly engines?: EngineSurvey | undefined;
}

/** Returns the checks that the host's table makes. */
export function hostConnectionRules(
  policy: WorkloadPolicy,
  options: CompileOptions,
  guests: HostGuests,
): ConnectionRules {
  const isEnforcing = policy.mode === EnforcementMode.ENFORCED;
  return {
    isEnforcing,
    checker: (local) => (isEnforcing ? createChecker(policy, options, guests, local) : () => []),
  };
}

function createChecker(
  policy: WorkloadPolicy,
  options: CompileOptions,
  guests: HostGuests,
  local: ReadonlySet<string>,
): Checker {
  const { alwaysAccept = [], alwaysSend = DNS, fallback = [], fallbackSend = [], agent } = options;
  const common = { workload: "host", policy, spared: natsTraffic(agent?.ports) } as const;
  const inbound: Filter = {
    ...common,
    direction: "inbound",
    exempt: alwaysAccept,
    fallback: [...fallback, ...(options.formerFallback ?? [])],
  };
  const direct: Filter = { ...inbound, isDirect: true };
  const outbound: Filter = {
    ...common,
    direction: "outbound",
    exempt: alwaysSend,
    agentTraffic: agent ? agentExemptions(agent) : [],
    fallback: fallbackSend,
  };
  const hasOutbound = policy.orderedRules.some((rule) => rule.direction === RuleDirection.OUTBOUND);
  const hasContainers = readAdmittedProjects(policy).size > 0;
  const own = new Set(guests.guestAddresses?.());
  const [routed, isExempt] = [guests.ownHostCalls?.(), guests.exemptCalls?.()];
  const isLocal = (address: string) => local.has(address) || address.startsWith("127.");

  return (connection) => {
    const { caller, dialled, dialledPort, callee, port } = connection;
    if (isLocal(caller)) {
      const isToGuest = own.has(callee) || hasLabel(connection, TO_GUEST);
      const staysHere = isToGuest || isLocal(callee) || hasLabel(connection, ADDRESSED);
      return hasOutbound && !staysHere ? [{ filter: outbound, port }] : [];
    }
    if (hasLabel(connection, TO_RESOLVER)) return [];
    const isLabelled = hasLabel(connection, DIRECT_CALL);
    // An unlabelled call to a guest is older than the chains, and the guest's rules have judged it.
    if (
      isLabelled ||
      (!own.has(callee) && !isLocal(callee) && guests.engines?.isDirect(connection))
    ) {
      const target = { address: callee, protocol: connection.protocol, port };
      const hostPort = guests.engines?.publishedPortOf(target) ?? port;
      const isLeftToGuest =
        hasContainers &&
        (hasLabel(connection, LEFT_TO_GUEST) ||
          isExempt?.({ ...connection, dialledPort: hostPort }) === true);
      return [{ filter: direct, port: hostPort, isLeftToGuest }];
    }
    // It passes before the rules, as on loopback and through IPVS, or they decide each of its packets.
    if (hasLabel(connection, HANDSHAKE_SEEN) && !hasLabel(connection, HOST_LABELS.inbound))
      return [];
    const hostPort = routed?.portOf(connection) ?? (isLocal(dialled) ? dialledPort : undefined);
    const isLeftToGuest =
      hasContainers && (hasLabel(connection, LEFT_TO_GUEST) || isExempt?.(connection) === true);
    // The label covers the addresses that Node does not list, such as those of a local route.
    const endsHere =
      isLocal(callee) || (callee === dialled && hasLabel(connection, HOST_LABELS.inbound));
    // Rules match a redirected port either way, and a published one as it was dialled.
    const check = { filter: inbound, port, isLeftToGuest };
    // The kernel matches the dialled port only if this table has seen the first packet.
    const isUnseen = !hasLabel(connection, ADDRESSED) && !hasLabel(connection, HOST_LABELS.inbound);
    if (endsHere && isUnseen && (hostPort ?? port) !== port)
      return [
        { ...check, dialledPort: hostPort },
        { ...check, needsNewEntry: true },
      ];
    if (endsHere) return [{ ...check, dialledPort: hostPort }];
    if (hostPort === undefined || hasLabel(connection, TO_SERVICE)) return [];
    return [{ filter: inbound, port: hostPort, isLeftToGuest }];
  };
}
