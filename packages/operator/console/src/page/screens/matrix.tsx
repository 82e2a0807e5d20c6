import type { FlowsAnswer, MatrixAnswer, MatrixGroup } from "../../shared/matrix.ts";
import { type MatrixParams, matrixKey } from "../../shared/queries.ts";
import { type QueryState, useQuery } from "../client.ts";
import { Command, shellQuote } from "../components/command.tsx";
import { formatCount } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { Prose } from "../components/prose.tsx";
import { updateViewState, viewState } from "../view-state.ts";
import { AlwaysAcceptNotes, CellPanel } from "./cell-panel.tsx";
import { FlowLegend } from "./flow-legend.tsx";
import { GroupControls } from "./group-controls.tsx";
import { MatrixTable } from "./matrix-table.tsx";
import { Neighbours } from "./neighbours.tsx";

/** The connectivity matrix screen. */
export function MatrixScreen() {
  const { by = "", callers = "", called = "", from = "", to = "", group = "" } = viewState.value;
  const query: MatrixParams = { by, callers, called };
  const answered = useQuery("matrix", query);
  const key = by || (answered.answer?.by ?? "");
  // Flow data is aggregated by label, so it is not available per workload.
  const seenQuery = { ...query, by: key === "id" ? "" : key };
  const { answer: lastSeen, problem } = useQuery("seen", seenQuery);
  const isOwn = lastSeen?.matrix === matrixKey(seenQuery);
  const seen = key === "id" ? undefined : { answer: isOwn ? lastSeen : undefined, problem };
  const grouping = answered.answer?.by === key ? answered.answer.grouping : key;
  const isPanelOpen = (from !== "" && to !== "") || group !== "";
  return (
    <div class="screen talk">
      <div class="head">
        <h1>Connectivity</h1>
        <Command command={matrixCommand({ ...query, by: grouping || "role" })} />
      </div>
      <GroupControls answer={answered.answer} query={query}>
        <HideEverywhere answer={answered.answer} />
      </GroupControls>
      <QueryResult of={answered} what="rules">
        {(answer) => (
          <>
            {answer.rows.length === 0 || answer.columns.length === 0 ? (
              <p class="note">
                No workload matches the {answer.columns.length === 0 ? "destinations" : "sources"}.
              </p>
            ) : (
              <Legend seen={seen} />
            )}
            <AlwaysAcceptNotes notes={answer.alwaysAccept} />
            <div class={isPanelOpen ? "beside" : undefined}>
              <MatrixTable answer={answer} seen={seen?.answer} />
              {from !== "" && to !== "" ? (
                <CellPanel
                  key={`${from} ${to}`}
                  query={{ ...query, by: answer.by }}
                  from={from}
                  to={to}
                />
              ) : group === "" ? null : (
                <Neighbours key={group} answer={answer} group={group} />
              )}
            </div>
            <Outside answer={answer} />
          </>
        )}
      </QueryResult>
    </div>
  );
}

/** Returns the CLI arguments that print the same matrix. */
export function matrixCommand({ by, callers, called }: MatrixParams): string {
  const option = (name: string, text: string) =>
    text === "" ? "" : ` --${name} ${shellQuote(text)}`;
  return `matrix --group-by ${shellQuote(by)}${option("callers", callers)}${option("called", called)}`;
}

/** Lists what the sources' outbound rules allow beyond the matrix's columns. */
function Outside({ answer: { outside, omitted } }: { readonly answer: MatrixAnswer }) {
  return (
    <>
      {outside.length === 0 ? null : (
        <section class="outside">
          <h2>Allowed outside the fleet</h2>
          <table class="plain-table stacked">
            <thead>
              <tr>
                <th scope="col">Source</th>
                <th scope="col">Destination</th>
                <th scope="col">Sources allowed</th>
                <th scope="col">Ports</th>
              </tr>
            </thead>
            <tbody>
              {outside.map(({ caller, called, pairs, ports }) => (
                <tr key={`${caller} ${called}`}>
                  <th scope="row">{caller}</th>
                  <td>{called}</td>
                  <td>{pairs}</td>
                  <td>{ports}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </section>
      )}
      {omitted.map((text) => (
        <p key={text} class="caption">
          <Prose text={text} />
        </p>
      ))}
    </>
  );
}

function HideEverywhere({ answer }: { readonly answer: MatrixAnswer | undefined }) {
  const isHidden = viewState.value.hide === "everywhere";
  const everywhere = answer?.rows.filter(isEverywhere) ?? [];
  if (everywhere.length === 0 && !isHidden) return null;
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={isHidden}
        onChange={(event) =>
          updateViewState({ hide: event.currentTarget.checked ? "everywhere" : "" }, true)
        }
      />
      Hide {formatCount(everywhere.length, "source")} that{" "}
      {everywhere.length === 1 ? "reaches" : "reach"} every group
    </label>
  );
}

/** True for sources that reach every group, such as monitoring. They reveal no structure. */
export function isEverywhere({ isEverywhere: is }: MatrixGroup): boolean {
  return is;
}

function Legend({ seen }: { readonly seen: QueryState<FlowsAnswer> | undefined }) {
  return (
    <p class="legend caption">
      <span>Rows are sources; columns are destinations.</span>
      <span>
        <b class="sign all" aria-hidden="true" /> all pairs allowed
      </span>
      <span>
        <b class="sign some" aria-hidden="true" /> some pairs
      </span>
      <span>
        <b class="sign none" aria-hidden="true" /> none
      </span>
      <FlowLegend of={seen} />
    </p>
  );
}
