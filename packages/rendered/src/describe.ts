import {
  type DeltaChange,
  type EndpointChange,
  type EnforcementMode,
  EnforcementModeSchema,
  formatIcmpTypes,
  type OrderedRule,
  type OutboundRoute,
  type PortRange,
  protocolName,
  type ResolvedRule,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { deadlineText } from "./decide/deadlines.ts";
import { actionName, directionName, orderedRuleId, tierName } from "./ordered-rule.ts";

/** Formats a delta change as one human-readable line, without normalising or validating it. */
export function describe({ change }: DeltaChange): string {
  switch (change.case) {
    case "setMode":
      return `set mode ${modeName(change.value)}`;
    case "upsertRule":
      return describeRule(change.value);
    case "upsertOrderedRule":
      return describeOrderedRule(change.value);
    case "removeRuleId":
      return `remove rule ${change.value}`;
    case "addPeers":
      return `add peers ${change.value.ruleId} +${change.value.peerCidrs.join(",")}`;
    case "removePeers":
      return `remove peers ${change.value.ruleId} -${change.value.peerCidrs.join(",")}`;
    case "upsertRoute":
      return describeRoute(change.value);
    case "removeOutbound":
      return `remove route ${change.value}`;
    case "addEndpoints":
      return `add endpoints ${endpointsText(change.value, "+")}`;
    case "removeEndpoints":
      return `remove endpoints ${endpointsText(change.value, "-")}`;
    default:
      return "malformed change";
  }
}

/**
 * Like `describe`, but also says which kind of ordered rule a removal or a change of peers concerns.
 * Otherwise new peers of a deny rule would read as if they were allowed.
 *
 * @param before The policy before the changes, or only its ordered rules.
 */
export function describeChanges(
  changes: readonly DeltaChange[],
  before: WorkloadPolicy | readonly OrderedRule[],
): string[] {
  const orderedRules = "orderedRules" in before ? before.orderedRules : before;
  const byId = new Map(orderedRules.map((rule) => [orderedRuleId(rule), rule]));
  return changes.map((each) => {
    const rule = byId.get(changedRuleId(each));
    return rule === undefined ? describe(each) : `${describe(each)} ${placeText(rule)}`;
  });
}

function changedRuleId({ change }: DeltaChange): string {
  if (change.case === "removeRuleId") return change.value;
  return change.case === "addPeers" || change.case === "removePeers" ? change.value.ruleId : "";
}

function placeText({ direction, action, tier, order }: OrderedRule): string {
  return `${directionName(direction)} ${actionName(action)} tier=${tierName(tier)} order=${order}`;
}

function modeName(mode: EnforcementMode): string {
  return EnforcementModeSchema.value[mode]?.name ?? String(mode);
}

function describeRule(rule: ResolvedRule): string {
  const ports = rule.ports.length === 0 ? "any" : rule.ports.map(portText).join(",");
  const protocol = protocolName(rule.protocol);
  return `upsert rule ${rule.ruleId} ${protocol} ports=${ports} peers=${rule.peerCidrs.length}`;
}

function describeOrderedRule(rule: OrderedRule): string {
  if (rule.match === undefined) return "malformed change";
  return [
    describeRule(rule.match),
    ...listText("types", formatIcmpTypes(rule)),
    ...listText("domains", rule.domains),
    ...listText("interfaces", rule.interfaces),
    ...(rule.expiresUnixS ? [`expires=${deadlineText(rule.expiresUnixS)}`] : []),
    placeText(rule),
  ].join(" ");
}

function listText(key: string, items: readonly string[] = []): string[] {
  return items.length === 0 ? [] : [`${key}=${items.join(",")}`];
}

function portText({ start, end }: PortRange): string {
  return start === end ? String(start) : `${start}-${end}`;
}

function describeRoute(route: OutboundRoute): string {
  const via = route.route === "" ? "(implicit)" : route.route;
  const weights = route.splits
    .map(({ weight, port }) => (port ? `${port}:${weight}` : weight))
    .join(",");
  const endpoints = route.splits.reduce((sum, split) => sum + split.endpoints.length, 0);
  const cluster = route.clusterService ? ` clusterIP=${route.clusterService.addresses.join()}` : "";
  const resets = route.resetConnections ? " resetConnections" : "";
  return `upsert route ${route.outbound} via=${via} weights=${weights} endpoints=${endpoints}${cluster}${resets}`;
}

function endpointsText(change: EndpointChange, sign: "+" | "-"): string {
  return `${change.outbound} ${change.splitKey} ${sign}${change.endpoints.join(",")}`;
}
