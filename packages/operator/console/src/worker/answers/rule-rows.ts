import {
  deadlinePhrase,
  isClosingRule,
  renderedDeadline,
  ruleDeadline,
  throughText,
} from "@ringwall/client";
import { ALL_PORTS, formatTargets } from "@ringwall/policy";
import { actionName, provenance, rulesInOrder, tierName } from "@ringwall/rendered/decide";
import {
  Protocol,
  type ProtocolPorts,
  type RuleDirection,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { RuleRow } from "../../shared/workloads.ts";
import type { FleetView } from "../fleet-view.ts";
import { documentOf, peerText, rulesById } from "../rules.ts";

const CALLERS_SHOWN = 60;

/**
 * Lists a policy's rules for one direction in evaluation order, with one row per authored rule even
 * if it spans protocols.
 */
export function ruleRows(
  { estate, holders }: Pick<FleetView, "estate" | "holders">,
  policy: WorkloadPolicy,
  direction: RuleDirection,
  isGuest = false,
): RuleRow[] {
  if (estate === undefined) return [];
  const authored = rulesById(estate.configuration);
  const byRule = Map.groupBy(
    rulesInOrder(policy, direction),
    ({ id }) => provenance(id).authoredId,
  );
  return Array.from(byRule).flatMap(([id, rules]) => {
    const [first] = rules;
    if (first === undefined) return [];
    const found = authored.get(id);
    const callers = new Set<string>();
    const prefixes: string[] = [];
    for (const cidr of new Set(rules.flatMap(({ peerCidrs }) => peerCidrs))) {
      const known = holders.get(cidr);
      if (known === undefined) prefixes.push(cidr);
      else for (const each of known) callers.add(each);
    }
    const sorted = [...callers].sort();
    const isClosing = isClosingRule(id);
    const written = found && first.peerCidrs.length === 0 ? ruleDeadline(found.rule) : {};
    const deadline = deadlinePhrase(renderedDeadline(first, Date.now(), written));
    return {
      name: isClosing ? "Everything else" : (found?.name ?? id),
      tier: tierName(first.tier),
      action: actionName(first.action),
      isClosing,
      document: found === undefined ? "" : documentOf(estate.tree, found.ruleset.name),
      peers: isClosing ? ["every address"] : (found?.rule.peers ?? []).map(peerText),
      ...(first.domains && { domains: first.domains }),
      ports:
        first.interfaces && isGuest
          ? "none: interfaces do not apply to guests"
          : trafficText(rules) + throughText(first.interfaces),
      ...(deadline !== "" && { deadline }),
      callers: sorted.slice(0, CALLERS_SHOWN),
      moreCallers: Math.max(0, sorted.length - CALLERS_SHOWN),
      prefixes,
    };
  });
}

/** Formats the traffic that any of the rules matches, such as `80, 443/tcp, icmp`. */
export function trafficText(rules: readonly ProtocolPorts[]): string {
  if (rules.some(({ protocol }) => protocol === Protocol.ANY)) return "every protocol";
  return formatTargets(
    rules.flatMap(({ protocol, ports }) =>
      (ports.length === 0 ? [ALL_PORTS] : ports).map(({ start, end }) => ({
        protocol,
        start,
        end,
      })),
    ),
  );
}
