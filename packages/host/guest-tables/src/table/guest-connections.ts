/** Tells the `ConnectionEnder` what the guests' table denies, and when that can have grown. */
import {
  type Check,
  type ConnectionRules,
  type Filter,
  narrows,
  natsTraffic,
  releases,
} from "@ringwall/host-table";
import { type Direction, hasLabel, TO_RESOLVER } from "@ringwall/nftables";
import { enforcedPart, hasDeadlines, policyAt, type TimeBounds } from "@ringwall/rendered";
import { EnforcementMode, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";
import { type GuestBinding, type GuestTable, holderOf } from "../guest-backend.ts";
import { type GuestBody, guestBody, isClosingStandIn, standInFor } from "../guest-body.ts";
import { isOwnNatsConnection } from "../quarantine/nats-pods.ts";

const CLOSED = standInFor(EnforcementMode.ENFORCED);

/** Returns the checks that a table makes. Its bindings must be canonical, as they are once it is compiled. */
export function guestConnectionRules(
  { bindings, vms }: GuestTable,
  natsPorts: readonly number[] | undefined,
  ownNamespace?: string,
): ConnectionRules {
  const filters = new Map<WorkloadPolicy, Readonly<Record<Direction, Filter | undefined>>>();
  const filterOf = (binding: GuestBinding | undefined, direction: Direction) => {
    if (binding === undefined || binding.rules === "open") return undefined;
    if (vms?.get(binding.workload) === "arriving") return undefined;
    const policy = policyOf(binding) ?? CLOSED.policy;
    const known = filters.get(policy) ?? createFilters(policy, natsPorts);
    filters.set(policy, known);
    return known[direction];
  };
  return {
    get isEnforcing() {
      return bindings
        .values()
        .map(policyOf)
        .some((policy) => policy && enforcedPart(policy));
    },
    checker: (local) => (connection) => {
      const { caller, callee, port } = connection;
      const [from, to] = [bindings.get(caller), bindings.get(callee)];
      // A guest always reaches itself and its engine's resolver, and the host reaches its guests.
      if (caller === callee || local.has(caller) || hasLabel(connection, TO_RESOLVER)) return [];
      if (isOwnNatsConnection([from, to], connection, ownNamespace)) return [];
      const found = [filterOf(from, "outbound"), filterOf(to, "inbound")];
      return found.flatMap((filter): Check | [] => (filter ? { filter, port } : []));
    },
  };
}

/** Returns a table in which the bound guests' rules that have ended have no peers. Without any, it is the same object. */
export function tableAt(table: GuestTable, now: TimeBounds): GuestTable {
  const bodies = new Map<GuestBody, GuestBody>();
  const ended = [...table.bindings].flatMap(([address, binding]): [string, GuestBinding][] => {
    const { rules } = binding;
    if (typeof rules === "string" || !hasDeadlines(rules.policy)) return [];
    const next = bodies.getOrInsertComputed(rules, () => guestBody(policyAt(rules.policy, now)));
    return next.policy === rules.policy ? [] : [[address, { ...binding, rules: next }]];
  });
  return ended.length === 0
    ? table
    : { ...table, bindings: new Map([...table.bindings, ...ended]) };
}

/** True if a change of the table lifts a quarantine, and can deny what that has cut. */
export function liftsQuarantine(before: GuestTable, after: GuestTable): boolean {
  return before.bindings.entries().some(([address, binding]) => {
    const next = after.bindings.get(address);
    if (next === undefined || next.rules === "open" || typeof binding.rules === "string")
      return false;
    return releases(binding.rules.policy, next.rules === "closed" ? undefined : next.rules.policy);
  });
}

/** Follows the changes of a table, to tell which of them can deny an open connection. */
export class GuestNarrowing {
  /** The addresses that lack a policy, but may have connections which an earlier one has admitted. */
  #waiting = new Set<string>();

  /** `before` is undefined for the first table of this process. */
  follow(before: GuestTable | undefined, after: GuestTable): boolean {
    const compared = new Map<WorkloadPolicy, WorkloadPolicy>();
    const waiting = new Set<string>();
    let isNarrowed = false;
    for (const [address, binding] of after.bindings) {
      const former = before?.bindings.get(address);
      const [from, to] = [former && policyOf(former), policyOf(binding)];
      if (to === undefined) {
        if (before === undefined || from !== undefined || this.#waiting.has(address))
          waiting.add(address);
      } else if (from === undefined) {
        // The rules evaluate each packet of a connection that no policy has admitted.
        isNarrowed ||= this.#waiting.has(address);
      } else if (!isNarrowed && from !== to && compared.get(from) !== to) {
        // An address that changes its holder loses all its connections anyway.
        if (former === undefined || holderOf(former) !== holderOf(binding)) continue;
        compared.set(from, to);
        isNarrowed =
          narrows(enforcedPart(from) ?? from, enforcedPart(to) ?? to) ||
          (isEnforced(to) && !isEnforced(from));
      }
    }
    this.#waiting = waiting;
    return isNarrowed;
  }
}

/** Undefined for a guest that waits for its policy, or whose policy is damaged. */
function policyOf({ rules }: GuestBinding): WorkloadPolicy | undefined {
  return typeof rules === "string" || isClosingStandIn(rules) ? undefined : rules.policy;
}

function isEnforced({ mode }: WorkloadPolicy): boolean {
  return mode === EnforcementMode.ENFORCED;
}

function createFilters(
  whole: WorkloadPolicy,
  natsPorts: readonly number[] | undefined,
): Record<Direction, Filter | undefined> {
  const policy = enforcedPart(whole);
  if (policy === undefined) return { inbound: undefined, outbound: undefined };
  const isStandIn = policy === CLOSED.policy;
  const common = { workload: "guest", policy, isStandIn, exempt: [] } as const;
  const hasOutbound = policy.orderedRules.some((rule) => rule.direction === RuleDirection.OUTBOUND);
  return {
    inbound: isEnforced(whole)
      ? { ...common, direction: "inbound", spared: natsTraffic(natsPorts) }
      : undefined,
    outbound: hasOutbound ? { ...common, direction: "outbound", spared: [] } : undefined,
  };
}
