import type { RulesetRow, RulesetsAnswer } from "../../shared/rulesets.ts";
import { useQuery } from "../client.ts";
import { Command } from "../components/command.tsx";
import { FilterField } from "../components/filter-field.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { RulesetLink } from "../components/rule-link.tsx";
import { updateViewState, viewState } from "../view-state.ts";

/** Lists the rulesets. */
export function RulesetsScreen() {
  const { filter = "" } = viewState.value;
  const answered = useQuery("rulesets", { filter });
  const { problem } = answered;
  const invalid = problem?.kind === "wrong" ? (problem.reason ?? problem.message) : "";
  return (
    <div class="screen rulesets">
      <div class="head">
        <h1>Rules</h1>
        <Command command="get rulesets" />
      </div>
      <FilterField
        label="Filter by name, or by a workload in the scope"
        value={filter}
        placeholder="payments, role=web or 10.1.2.3"
        problem={invalid}
        isFirst={true}
        onInput={(text) => updateViewState({ filter: text }, true)}
      />
      {invalid === "" ? (
        <QueryResult of={answered} what="rulesets">
          {(answer) => <RulesetTable answer={answer} isFiltered={filter !== ""} />}
        </QueryResult>
      ) : null}
    </div>
  );
}

function RulesetTable({
  answer: { rows, total },
  isFiltered,
}: {
  readonly answer: RulesetsAnswer;
  readonly isFiltered: boolean;
}) {
  if (total === 0)
    return <p class="empty">{isFiltered ? "No ruleset matches." : "There are no rulesets."}</p>;
  return (
    <section>
      <table class="plain-table">
        <thead>
          <tr>
            <th scope="col">Ruleset</th>
            <th scope="col">Tier</th>
            <th scope="col" class="wide">
              Scope
            </th>
            <th scope="col" class="number">
              Workloads
            </th>
            <th scope="col" class="wide">
              Rules
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.name}>
              <th scope="row" class="document">
                <RulesetLink name={row.name} />
                {row.description === "" ? null : <span class="caption">{row.description}</span>}
                {row.deadlines.length === 0 ? null : (
                  <span class="caption warn">{row.deadlines.join(", ")}</span>
                )}
                <span class="narrow">
                  <span class="caption">{row.scope}</span>
                </span>
              </th>
              <td>
                {row.tier}
                {row.isEnabled ? null : <span class="caption warn">disabled</span>}
              </td>
              <td class="wide document">
                <code>{row.scope}</code>
              </td>
              <td class="number">{formatNumber(row.workloads)}</td>
              <td class="wide quiet">{ruleCounts(row)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {total > rows.length ? (
        <p class="caption">
          and {formatCount(total - rows.length, "more ruleset")}; use the filter to find them
        </p>
      ) : null}
    </section>
  );
}

/** Counts a ruleset's rules in each direction that it lists. */
export function ruleCounts(row: RulesetRow): string {
  return (["inbound", "outbound"] as const)
    .flatMap((direction) => {
      const rules = row[direction];
      return rules === undefined ? [] : formatCount(rules, `${direction} rule`);
    })
    .join(", ");
}
