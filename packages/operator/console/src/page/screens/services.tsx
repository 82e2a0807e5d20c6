import type { ServiceRow, ServicesAnswer } from "../../shared/services.ts";
import { useQuery } from "../client.ts";
import { Command } from "../components/command.tsx";
import { FilterField } from "../components/filter-field.tsx";
import { FilterHelp } from "../components/filter-help.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { ViewLink } from "../components/view-link.tsx";
import { updateViewState, viewState } from "../view-state.ts";

const PROBLEMS = {
  empty: "no endpoint is left",
  refusing: "its route refuses calls",
  panicking: "its route panics",
  fallback: "calls go to a fallback",
} as const;

/** Lists the services that workloads serve or call. */
export function ServicesScreen() {
  const { filter = "" } = viewState.value;
  const answered = useQuery("services", { filter });
  // The list of workloads reports what is wrong with a filter.
  const { answer: workloads } = useQuery("workloads", { filter, from: 0, count: 0 });
  return (
    <div class="screen services">
      <div class="head">
        <h1>Services</h1>
        <Command command="get endpoints" />
      </div>
      <FilterField
        label="Filter"
        value={filter}
        placeholder="shop/api, or an endpoint's labels, name or address"
        problem={workloads?.filterProblem ?? ""}
        isFirst={true}
        onInput={(text) => updateViewState({ filter: text }, true)}
      />
      <FilterHelp>
        A word that is part of a service's name selects by name. The other terms must match one of
        the service's endpoints.
      </FilterHelp>
      <QueryResult of={answered} what="services">
        {(answer) => <ServiceTable answer={answer} isFiltered={filter !== ""} />}
      </QueryResult>
    </div>
  );
}

function ServiceTable({
  answer: { rows, total },
  isFiltered,
}: {
  readonly answer: ServicesAnswer;
  readonly isFiltered: boolean;
}) {
  if (total === 0)
    return (
      <p class="empty">
        {isFiltered ? "No service matches." : "No workload serves or calls a service."}
      </p>
    );
  return (
    <section>
      <table class="plain-table">
        <thead>
          <tr>
            <th scope="col">Service</th>
            <th scope="col">Endpoints</th>
            <th scope="col" class="number">
              Callers
            </th>
            <th scope="col" class="wide">
              Routes in use
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.service}>
              <th scope="row">
                <ViewLink to={{ view: "services", id: row.service }}>{row.service}</ViewLink>
              </th>
              <td>
                <Endpoints row={row} />
              </td>
              <td class="number">{formatNumber(row.callers)}</td>
              <td class="wide quiet">{row.routes.map((name) => name || "implicit").join(", ")}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {total > rows.length ? (
        <p class="caption">and {formatCount(total - rows.length, "more service")}</p>
      ) : null}
    </section>
  );
}

function Endpoints({ row: { endpoints, healthy, state } }: { readonly row: ServiceRow }) {
  const isWell = state === "healthy" && healthy === endpoints;
  const isServed = state === "healthy" || state === "fallback";
  return (
    <span class={`state ${isWell ? "good" : isServed ? "warn" : "bad"}`}>
      <span class="sign" aria-hidden="true">
        {isWell ? "●" : "▲"}
      </span>
      {formatNumber(healthy)} of {formatNumber(endpoints)} healthy
      {state === "healthy" ? "" : `: ${PROBLEMS[state]}`}
    </span>
  );
}
