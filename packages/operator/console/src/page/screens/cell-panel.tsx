import { type CellAnswer, groupingName, type MatrixGroup } from "../../shared/matrix.ts";
import type { MatrixParams } from "../../shared/queries.ts";
import { useQuery } from "../client.ts";
import { ActionBadge } from "../components/badges.tsx";
import { Command, shellQuote } from "../components/command.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { usePanelFocus } from "../components/panel-focus.ts";
import { QueryResult } from "../components/problem.tsx";
import { Prose } from "../components/prose.tsx";
import { RuleLink } from "../components/rule-link.tsx";
import { ViewLink } from "../components/view-link.tsx";
import { updateViewState, viewState } from "../view-state.ts";
import { CellFlows } from "./cell-flows.tsx";
import { groupName } from "./matrix-table.tsx";

interface CellPanelProps {
  readonly query: MatrixParams;
  readonly from: string;
  readonly to: string;
}

/** Closes the panel beside the matrix. */
export function closePanel(): void {
  updateViewState({ from: "", to: "", group: "" });
}

/** Side panel for a matrix cell: the rules that allow its traffic, and drill-down links. */
export function CellPanel({ query, from, to }: CellPanelProps) {
  const answered = useQuery("cell", { ...query, from, to });
  const panel = usePanelFocus();
  return (
    <aside class="panel" ref={panel} tabIndex={-1} aria-label="Rules between the selected groups">
      <button type="button" class="plain close" onClick={closePanel} aria-label="Close">
        ×
      </button>
      <QueryResult of={answered} what="rules">
        {(cell) => <CellRules cell={cell} query={query} />}
      </QueryResult>
    </aside>
  );
}

function CellRules({ cell, query }: { readonly cell: CellAnswer; readonly query: MatrixParams }) {
  const { callers, called, rules, verdict, pairs, of, isPartly, ports, next } = cell;
  const { by } = query;
  const what = callers.kind === "addresses" ? "workload" : "pair";
  return (
    <>
      <h2>
        {groupName(callers, by)} <span class="quiet">→</span> {groupName(called, by)}
      </h2>
      <p class={`answer ${verdict}`}>
        <b class={`sign ${verdict}`} aria-hidden="true" />
        {verdict === "none"
          ? cell.restrictions.some(({ action }) => action === "deny")
            ? "The rules deny this traffic."
            : "No rule allows this traffic."
          : verdict === "nobody"
            ? "There are no pairs of workloads."
            : `${verdict === "all" ? "Every" : `${formatNumber(pairs)} of ${formatNumber(of)}`} ${what}${verdict === "all" || of === 1 ? "" : "s"} ${verdict === "all" || pairs === 1 ? "is" : "are"} allowed${isPartly ? ", from some of the addresses" : ""} (${ports}).`}
      </p>
      <NotEnforcedNote called={called} />
      <AlwaysAcceptNotes notes={cell.alwaysAccept} />
      <CellFlows cell={cell} query={query} />
      {rules.length === 0 ? null : (
        <h3>
          {formatCount(rules.length, "rule")} {rules.length === 1 ? "allows" : "allow"} it
        </h3>
      )}
      <ul class="cell-rules">
        {rules.map(({ name, document, peers, ports: on, pairs: allowed }) => (
          <li key={name}>
            <strong>
              <RuleLink name={name} />
            </strong>
            <span>
              {peers} on {on}
            </span>
            <span class="caption">
              {formatCount(allowed, what)} · {document}
            </span>
          </li>
        ))}
      </ul>
      <Restrictions cell={cell} />
      <DrillDown callers={callers} called={called} query={query} next={next} />
    </>
  );
}

/** Lists the outbound, deny and pass rules between the two groups, by the end that applies them. */
function Restrictions({ cell: { restrictions, callers } }: { readonly cell: CellAnswer }) {
  return (
    <>
      {(["source", "destination"] as const).map((end) => {
        const own = restrictions.filter((rule) => rule.end === end);
        if (own.length === 0) return null;
        return (
          <div key={end}>
            <h3>
              {end === "source"
                ? "Outbound rules of the sources"
                : "Guardrails of the destinations"}
            </h3>
            {end === "source" && callers.open > 0 ? (
              <p class="note warn">
                {formatNumber(callers.open)} of {formatCount(callers.size, "source")} not enforced:
                their outbound rules drop nothing.
              </p>
            ) : null}
            <ul class={`cell-rules ${end}`}>
              {own.map(({ name, tier, action, document, peers, ports }) => (
                <li key={name}>
                  <strong>
                    <RuleLink name={name} />
                  </strong>
                  <span>
                    <ActionBadge name={action} /> {end === "source" ? "to" : "from"} {peers} on{" "}
                    {ports}
                  </span>
                  <span class="caption">
                    {tier} tier · {document}
                  </span>
                </li>
              ))}
            </ul>
          </div>
        );
      })}
    </>
  );
}

/** Warns of ports that are open whatever the rules say. */
export function AlwaysAcceptNotes({ notes }: { readonly notes: readonly string[] }) {
  return notes.length === 0 ? null : (
    <p class="note warn">
      <Prose text={notes.join(" ")} />
    </p>
  );
}

function NotEnforcedNote({ called: { open, size } }: { readonly called: MatrixGroup }) {
  if (open === 0) return null;
  const who =
    open === size
      ? "The destinations are not enforced"
      : `${formatNumber(open)} of ${formatNumber(size)} destinations ${open === 1 ? "is" : "are"} not enforced`;
  return <p class="note warn">{who}: they accept all traffic, regardless of the rules.</p>;
}

interface DrillDownProps {
  readonly callers: MatrixGroup;
  readonly called: MatrixGroup;
  readonly query: MatrixParams;
  readonly next: string;
}

/** Narrows a filter to the workloads of one group. */
export function groupFilter(filter: string, { terms = [] }: MatrixGroup): string {
  // A filter cannot name a key twice with one operator.
  const startOf = (term: string): string => term.replace(/=.*/, "=");
  const replaced = terms.map(startOf);
  const kept = filter.split(/\s+/).filter((term) => !replaced.includes(startOf(term)));
  return [...kept, ...terms].join(" ").trim();
}

/** Drill-down links: to finer groups, to single workloads, and then to a single connection. */
function DrillDown({ callers, called, query, next }: DrillDownProps) {
  const { by } = query;
  if (by === "id") {
    if (callers.kind === "rest" || called.kind === "rest") return null;
    return (
      <p>
        <ViewLink to={{ view: "ask", from: callers.key, to: called.key }}>
          Explain each port
        </ViewLink>{" "}
        <Command command={`explain ${shellQuote(callers.key)} ${shellQuote(called.key)}`} />
      </p>
    );
  }
  if (callers.kind === "rest" || called.kind === "rest") return null;
  const isOutside = callers.kind === "addresses";
  const narrowed = {
    callers: isOutside ? query.callers : groupFilter(query.callers, callers),
    called: groupFilter(query.called, called),
    ...(viewState.value.hide === undefined ? {} : { hide: viewState.value.hide }),
  };
  return (
    <p class="further">
      {next === "" || next === "id" ? null : (
        <ViewLink class="button" to={{ view: viewState.value.view, by: next, ...narrowed }}>
          Split by {groupingName(next)}
        </ViewLink>
      )}
      <ViewLink class="button" to={{ view: "talk", by: "id", ...narrowed }}>
        Show individual workloads
      </ViewLink>
    </p>
  );
}
