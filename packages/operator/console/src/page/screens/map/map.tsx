import { type FlowsAnswer, type MatrixAnswer, OUTSIDE_PREFIX } from "../../../shared/matrix.ts";
import { type MatrixParams, matrixKey } from "../../../shared/queries.ts";
import { type QueryState, useQuery } from "../../client.ts";
import { Command, shellQuote } from "../../components/command.tsx";
import { FlowProblem } from "../../components/flow-notes.tsx";
import { formatCount } from "../../components/numbers.ts";
import { Loading, QueryResult } from "../../components/problem.tsx";
import { ViewLink } from "../../components/view-link.tsx";
import { updateViewState, viewState } from "../../view-state.ts";
import { CellPanel } from "../cell-panel.tsx";
import { GroupControls } from "../group-controls.tsx";
import { CentreControl } from "./centre-control.tsx";
import { Diagram } from "./diagram.tsx";
import { EdgeSample, EdgeTable } from "./edge-table.tsx";
import { type EdgeKind, mapView, trafficGraph } from "./graph.ts";
import { GroupPanel } from "./group-panel.tsx";
import { OutsidePanel } from "./outside-panel.tsx";

/** The map: groups of workloads, and the last day's traffic between them. */
export function MapScreen() {
  const { by = "", callers = "", called = "" } = viewState.value;
  const answered = useQuery("matrix", { by, callers, called, isMap: true });
  const query: MatrixParams = {
    by: by || (answered.answer?.by ?? ""),
    callers,
    called,
    isMap: true,
  };
  // Flow data is aggregated by label, so it is not available per workload.
  const isByLabel = query.by !== "id";
  const { answer: last, problem } = useQuery("seen", { ...query, by: isByLabel ? query.by : "" });
  const isCurrent = problem === undefined && last?.matrix === matrixKey(query);
  const seen = { answer: isCurrent ? last : undefined, problem };
  const isReady = !isByLabel || isCurrent || problem !== undefined;
  const grouping =
    answered.answer?.by === query.by ? answered.answer.groupingKeys.join() : query.by;
  return (
    <div class="screen talk map">
      <div class="head">
        <h1>Map</h1>
        <Command command={flowsCommand({ ...query, by: grouping })} />
      </div>
      <GroupControls answer={answered.answer} query={{ by, callers, called }}>
        <Switches answer={answered.answer} />
      </GroupControls>
      <QueryResult of={answered} what="rules">
        {(answer) =>
          isReady && answer.by === query.by ? (
            <TrafficMap answer={answer} query={query} seen={seen} />
          ) : (
            <Loading what="flows" />
          )
        }
      </QueryResult>
    </div>
  );
}

function flowsCommand({ by, callers, called }: MatrixParams): string {
  const selector = called === "" ? "" : ` ${shellQuote(called.replace(/^-/, " -"))}`;
  // The CLI groups flows only without a filter for the other end.
  if (callers !== "") return `flows${selector} --peer ${shellQuote(callers)}`;
  return `flows${selector}${by === "" || by === "id" ? "" : ` --group-by ${shellQuote(by)}`}`;
}

function Switches({ answer }: { readonly answer: MatrixAnswer | undefined }) {
  const everywhere = answer?.rows.filter((row) => row.isEverywhere).length ?? 0;
  return (
    <div class="switches">
      <Switch name="unused" value="hide" label="Hide unused" />
      {everywhere === 0 ? null : (
        <Switch
          name="everywhere"
          value="show"
          label={`Show ${formatCount(everywhere, "source")} with access to every group`}
        />
      )}
    </div>
  );
}

function Switch(props: { readonly name: string; readonly value: string; readonly label: string }) {
  const { name, value, label } = props;
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={viewState.value[name] === value}
        onChange={({ currentTarget }) =>
          updateViewState({ [name]: currentTarget.checked ? value : "" }, true)
        }
      />
      {label}
    </label>
  );
}

interface TrafficMapProps {
  readonly answer: MatrixAnswer;
  readonly query: MatrixParams;
  readonly seen: QueryState<FlowsAnswer>;
}

/** With fewer destinations than this, reaching all of them is nothing special. */
const FEW_DESTINATIONS = 6;

function TrafficMap({ answer, query, seen }: TrafficMapProps) {
  const { from = "", to = "", group = "", around = "", unused, everywhere } = viewState.value;
  const graph = trafficGraph(answer, seen.answer, {
    isSymmetric: query.callers === query.called,
    showsEverywhere: everywhere === "show" || answer.columns.length < FEW_DESTINATIONS,
    showsUnused: unused !== "hide",
  });
  const view = mapView(graph, around);
  const kinds: readonly EdgeKind[] =
    seen.answer === undefined
      ? ["unknown"]
      : ["used", "denied", seen.answer.isWhole ? "unused" : "unknown"];
  const isEdgeOpen = from !== "" && to !== "";
  const selected = isEdgeOpen ? to : group;
  const outside = graph.edges.filter(
    (edge) => edge.to.group.key === selected && (!isEdgeOpen || edge.from.group.key === from),
  );
  return (
    <>
      <p class="legend caption">
        {seen.answer === undefined ? null : <span>Last 24 hours:</span>}
        {kinds.map((kind) => (
          <EdgeSample key={kind} kind={kind} />
        ))}
      </p>
      <Notes seen={seen} />
      <OutboundNote seen={seen.answer} query={query} selector={answer.flowSelector ?? ""} />
      {graph.edges.length === 0 ? (
        <p class="note">There is no traffic to show between these groups.</p>
      ) : (
        <div class={isEdgeOpen || group !== "" ? "beside" : undefined}>
          <div class="drawn">
            <CentreControl graph={graph} view={view} by={answer.by} />
            <Diagram graph={view} by={answer.by} />
            <EdgeTable edges={view.listed} by={answer.by} />
          </div>
          {selected.startsWith(OUTSIDE_PREFIX) ? (
            outside.length > 0 && (
              <OutsidePanel key={`${from} ${selected}`} edges={outside} by={answer.by} />
            )
          ) : isEdgeOpen ? (
            <CellPanel key={`${from} ${to}`} query={query} from={from} to={to} />
          ) : (
            group !== "" && <GroupPanel key={group} answer={answer} query={query} group={group} />
          )}
        </div>
      )}
    </>
  );
}

/** Says what the map does not show. */
function Notes(props: { readonly seen: QueryState<FlowsAnswer> }) {
  const { answer, problem } = props.seen;
  return (
    <>
      {problem === undefined ? null : <FlowProblem problem={problem} />}
      {answer === undefined || answer.isWhole ? null : (
        <p class="note warn">
          {answer.missing === 0
            ? "The flow data is truncated"
            : `The flow record of ${formatCount(answer.missing, "workload")} has gaps`}
          , so nothing is marked as unused.
        </p>
      )}
      {answer?.departed ? (
        <p class="caption departed">
          Not drawn: {formatCount(answer.departed, "denied connection")} of workloads that are gone.{" "}
          <ViewLink to={{ view: "flows", verdict: "denied" }}>See their flows</ViewLink>
        </p>
      ) : null}
      {answer === undefined || answer.strangers === 0 ? null : (
        <p class="caption">
          Not drawn: {formatCount(answer.strangers, "source")} outside the fleet that no rule names.{" "}
          <ViewLink to={{ view: "flows", verdict: "denied" }}>See denied flows</ViewLink>
        </p>
      )}
    </>
  );
}

/** Says which denials at the sources the map does not show. */
function OutboundNote({
  seen,
  query,
  selector,
}: {
  readonly selector: string;
  readonly seen: FlowsAnswer | undefined;
  readonly query: MatrixParams;
}) {
  const { outside = [], undecided = 0, isTruncated = false, missing = 0 } = seen?.outbound ?? {};
  const merged = outside.find(({ to }) => to.groups > 1)?.to.groups ?? 0;
  const notes = [
    query.by === "id" && "Traffic is drawn only for groups, not for individual workloads.",
    seen?.outbound &&
      query.called !== "" &&
      "Calls to the outside are not drawn while Destinations has a filter.",
    merged > 0 && `The ${merged} least denied destinations outside the fleet share one box.`,
    undecided > 0 &&
      `Not drawn: ${formatCount(undecided, "outbound connection")} whose verdict is unknown.`,
    isTruncated && "The flow-keeper did not return all outbound denials.",
    missing > 0 && `Outbound flow data is incomplete for ${formatCount(missing, "workload")}.`,
  ].filter(Boolean);
  if (notes.length === 0) return null;
  const flows = { direction: "outbound", verdict: "denied", selector };
  return (
    <p class="caption outbound-note">
      {notes.join(" ")}{" "}
      <ViewLink to={{ view: "flows", ...flows }}>See denied outbound flows</ViewLink>
    </p>
  );
}
