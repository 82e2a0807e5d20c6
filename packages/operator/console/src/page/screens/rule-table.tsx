import type { RuleRow } from "../../shared/workloads.ts";
import { ActionBadge } from "../components/badges.tsx";
import { formatCount } from "../components/numbers.ts";
import { RuleLink } from "../components/rule-link.tsx";
import { WorkloadLink } from "../components/view-link.tsx";

interface RuleTableProps {
  readonly rules: readonly RuleRow[];
  readonly direction: "inbound" | "outbound";
  readonly mode: string;
}

const EMPTY = {
  inbound: "No rule allows inbound traffic.",
  outbound: "No outbound rules, so all outbound traffic is allowed.",
};

/** A workload's rules for one direction. Shows tiers and actions if the order matters. */
export function RuleTable({ rules, direction, mode }: RuleTableProps) {
  if (rules.length === 0) return <p class="empty">{EMPTY[direction]}</p>;
  const isInbound = direction === "inbound";
  const isOrdered = rules.some(({ tier, action }) => tier !== "ordinary" || action !== "allow");
  const isOpenEnded = !isInbound && !rules.some(({ isClosing }) => isClosing);
  const hasDeny = rules.some(({ action }) => action === "deny");
  return (
    <>
      {isOrdered ? (
        <p class="caption">
          The first rule that matches decides.
          {isOpenEnded ? " Without a match, traffic is allowed." : ""}
        </p>
      ) : null}
      {hasDeny && mode !== "enforced" ? (
        <p class="note warn">Deny rules drop nothing until this workload is enforced.</p>
      ) : null}
      <table class={`plain-table stacked rules ${direction}`}>
        <thead>
          <tr>
            <th scope="col">Rule</th>
            {isOrdered ? <th scope="col">Action</th> : null}
            <th scope="col">{isInbound ? "Sources" : "Destinations"}</th>
            <th scope="col">Ports</th>
          </tr>
        </thead>
        <tbody>
          {rules.map((rule) => (
            <tr key={rule.name}>
              <th scope="row">
                <RuleLink name={rule.name} />
                {rule.deadline ? <span class="caption warn document">{rule.deadline}</span> : null}
                <span class="caption document">{rule.document}</span>
              </th>
              {isOrdered ? (
                <td>
                  <ActionBadge name={rule.action} />
                  <span class="caption tier">{rule.tier}</span>
                </td>
              ) : null}
              <td>
                {rule.peers.join("; ")}
                <Callers rule={rule} />
              </td>
              <td class="ports">{rule.ports}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}

function Callers({ rule }: { readonly rule: RuleRow }) {
  const { callers, moreCallers: more, prefixes, domains = [] } = rule;
  const all = callers.length + more;
  const parts = [
    ...(all === 0 ? [] : [formatCount(all, "workload")]),
    ...(prefixes.length === 0
      ? []
      : [`${formatCount(prefixes.length, "prefix").replace("prefixs", "prefixes")}`]),
    ...(domains.length === 0 ? [] : [formatCount(domains.length, "domain name")]),
  ];
  if (parts.length === 0) return <span class="caption">no matching workloads</span>;
  return (
    <details>
      <summary class="caption">{parts.join(" and ")}</summary>
      <span class="names">
        {callers.map((id) => (
          <WorkloadLink key={id} id={id} />
        ))}
        {more > 0 ? <span class="quiet">and {more} more</span> : null}
        {[...prefixes, ...domains].map((peer) => (
          <code key={peer}>{peer}</code>
        ))}
      </span>
    </details>
  );
}
