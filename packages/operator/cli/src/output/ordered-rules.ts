import {
  isClosingRule,
  type RuleDeadline,
  renderedDeadline,
  throughText,
  withDeadline,
} from "@ringwall/client";
import { actionName, authoredIdOf, provenance, rulesInOrder, tierName } from "@ringwall/rendered";
import { formatProtocolPorts, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";
import type { Out } from "./out.ts";
import type { Paint } from "./paint.ts";

const NARROW_COLUMNS = 84;
const LONG_NAME = 20;

/** A rendered rule as `get policy` shows it. */
export interface RuleRow extends RuleDeadline {
  readonly id: string;
  readonly tier: string;
  readonly order: number;
  readonly action: string;
  /** For example `443/tcp`, `gre` or `icmp/echo-request`. */
  readonly traffic: readonly string[];
  readonly peers: readonly string[];
  readonly domains?: readonly string[];
  readonly interfaces?: readonly string[];
}

/** The rules of a policy for each direction, in the order in which a host evaluates them. */
export type EvaluationOrder = Readonly<Record<"inbound" | "outbound", readonly RuleRow[]>>;

/** Merges a policy's two rule lists into evaluation order. */
export function evaluationOrder(
  policy: WorkloadPolicy,
  authored?: ReadonlyMap<string, RuleDeadline>,
): EvaluationOrder {
  const nowMs = Date.now();
  const rowsOf = (direction: RuleDirection) =>
    rulesInOrder(policy, direction).map((rule) => ({
      id: rule.id,
      tier: tierName(rule.tier),
      order: rule.order,
      action: actionName(rule.action),
      traffic: formatProtocolPorts(rule),
      peers: rule.peerCidrs,
      ...(rule.domains && { domains: rule.domains }),
      ...(rule.interfaces && { interfaces: rule.interfaces }),
      ...renderedDeadline(
        rule,
        nowMs,
        rule.peerCidrs.length === 0 ? authored?.get(authoredIdOf(rule.id)) : {},
      ),
    }));
  return { inbound: rowsOf(RuleDirection.INBOUND), outbound: rowsOf(RuleDirection.OUTBOUND) };
}

/** Colours an action. A deny is also in capitals, so that it stands out without colour. */
function paintAction(action: string, paint: Paint): string {
  if (action === "deny") return paint.red("DENY");
  return action === "allow" ? paint.green(action) : paint.yellow(action);
}

function peersText({ domains = [], peers }: RuleRow): string {
  return [...domains, ...peers].join(" ") || "none";
}

function isClosing(id: string): boolean {
  return isClosingRule(provenance(id).authoredId);
}

/** Formats one table for each direction that has rules, each ending with the default. */
export function orderedRuleLines(
  out: Out,
  { inbound, outbound }: EvaluationOrder,
  names: ReadonlyMap<string, string>,
): string[] {
  const nameOf = ({ id }: RuleRow) => {
    if (id === "") return "(no match)";
    if (isClosing(id)) return "(the rest)";
    const name = names.get(provenance(id).authoredId) ?? id;
    // The space lets the table wrap a long name after its ruleset, not in the middle of a word.
    return out.columns <= NARROW_COLUMNS && name.length > LONG_NAME
      ? name.replace("/", "/ ")
      : name;
  };
  const table = (rules: readonly RuleRow[], peers: string, action: string) =>
    out.table<RuleRow>(
      [
        { title: "TIER", cell: ({ tier }) => tier },
        { title: "ACTION", cell: (rule) => paintAction(rule.action, out.paint) },
        { title: "RULE", cell: nameOf, flexible: true },
        {
          title: "TRAFFIC",
          cell: (rule) => withDeadline(rule.traffic.join(" ") + throughText(rule.interfaces), rule),
          flexible: true,
          whole: true,
        },
        { title: peers, cell: peersText, flexible: true },
      ],
      // No connection gets past a closing rule.
      rules.some(({ id }) => isClosing(id))
        ? rules
        : [
            ...rules,
            { id: "", tier: "default", order: 0, action, traffic: ["any"], peers: ["any"] },
          ],
    );
  return [
    `${out.paint.bold("Inbound")}: the first match decides; pass skips to the next tier`,
    ...table(inbound, "FROM", "deny"),
    "",
    ...(outbound.length === 0
      ? [`${out.paint.bold("Outbound")}: no rules, so everything is allowed`]
      : [out.paint.bold("Outbound"), ...table(outbound, "TO", "allow")]),
  ];
}
