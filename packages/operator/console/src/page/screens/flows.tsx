import { useEffect, useState } from "preact/hooks";
import {
  FLOWS_PER_PAGE,
  type FlowFilterProblems,
  type FlowListAnswer,
  type FlowParams,
} from "../../shared/flows.ts";
import { useQuery } from "../client.ts";
import { Command, shellQuote } from "../components/command.tsx";
import { FilterField } from "../components/filter-field.tsx";
import { FilterHelp } from "../components/filter-help.tsx";
import { FlowProblem, GapNote, LeftOutNote } from "../components/flow-notes.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { Loading } from "../components/problem.tsx";
import { updateViewState, viewState } from "../view-state.ts";
import { FlowRulePanel } from "./flow-rule-panel.tsx";
import { FlowGroups, FlowTable, focusFirstFlow } from "./flow-table.tsx";
import { OtherDenialsNote } from "./other-denials.tsx";

const DEFAULT_WINDOW = "24h";
const WINDOWS = ["1h", "6h", DEFAULT_WINDOW, "3d", "7d", "14d"];
/** Time for the browser to start reading a download, after which its memory is released. */
const DOWNLOAD_MS = 60_000;

/** The table of observed flows. */
export function FlowsScreen() {
  const { selector = "", by = "", since = DEFAULT_WINDOW, direction, verdict } = viewState.value;
  // Groups are summed by the service, which has no filter for these.
  const {
    workload = "",
    peer = "",
    port = "",
  } = by === "" ? viewState.value : ({} as Record<string, string>);
  const params: FlowParams = {
    selector,
    workload,
    peer,
    port,
    since,
    outbound: direction === "outbound",
    onlyNotAllowed: verdict === "denied",
  };
  const [problems, setProblems] = useState<FlowFilterProblems>({});
  return (
    <div class="screen flows">
      <div class="head">
        <h1>Flows</h1>
        <Command command={flowsCommand(params, by)} />
      </div>
      <Filters params={params} by={by} problems={by === "" ? problems : {}} />
      {params.onlyNotAllowed ? (
        <OtherDenialsNote key={`other ${JSON.stringify(params)}`} params={params} />
      ) : null}
      {by === "" ? (
        // The key keeps the rows of other filters from showing while these load.
        <FlowList key={JSON.stringify(params)} params={params} onProblems={setProblems} />
      ) : (
        <FlowGroups key={JSON.stringify([params, by])} params={params} by={by} />
      )}
      <p class="caption">
        Hosts count by UTC day, so a count covers each whole day on which the flow was seen in this
        window. A flow appears within 3 minutes. While it goes on, its count can be an hour behind.
        The verdict is that of the current rules, and "denied" means that the workload is enforced
        now.
      </p>
    </div>
  );
}

/** Returns the CLI arguments that list the same flows. */
function flowsCommand(params: FlowParams, by: string): string {
  const { selector, workload, peer, port, since, outbound, onlyNotAllowed } = params;
  const options = {
    workload,
    peer,
    port,
    "group-by": by,
    since: since === DEFAULT_WINDOW ? "" : since,
  };
  return [
    "flows",
    // A selector from a link must not be read as an option.
    ...(selector === "" ? [] : [shellQuote(selector.replace(/^-/, " -"))]),
    ...(outbound ? ["--outbound"] : []),
    ...(onlyNotAllowed ? ["--not-allowed"] : []),
    ...Object.entries(options).flatMap(([name, text]) =>
      text === "" ? [] : [`--${name} ${shellQuote(text)}`],
    ),
  ].join(" ");
}

function setFilter(parts: Readonly<Record<string, string>>): void {
  updateViewState({ page: "", row: "", ...parts }, true);
}

interface FiltersProps {
  readonly params: FlowParams;
  readonly by: string;
  readonly problems: FlowFilterProblems;
}

function Filters({ params, by, problems }: FiltersProps) {
  const { selector, workload, peer, port, since, outbound, onlyNotAllowed } = params;
  return (
    <>
      <div class="flow-filters">
        <FilterField
          label={outbound ? "Sources" : "Destinations"}
          value={selector}
          placeholder="labels, name or address"
          problem={problems.selector ?? ""}
          isFirst={true}
          onInput={(text) => setFilter({ selector: text })}
          onDown={focusFirstFlow}
        />
        {by === "" ? (
          <>
            <FilterField
              label={outbound ? "Destinations" : "Sources"}
              value={peer}
              placeholder={outbound ? "labels, name, address or domain" : "labels, name or address"}
              problem={problems.peer ?? ""}
              onInput={(text) => setFilter({ peer: text })}
              onDown={focusFirstFlow}
            />
            <FilterField
              label="Port"
              value={port}
              placeholder="443/tcp"
              problem={problems.port ?? ""}
              onInput={(text) => setFilter({ port: text })}
              onDown={focusFirstFlow}
            />
          </>
        ) : null}
        <FilterField
          label="Group by"
          value={by}
          placeholder="app,env"
          onInput={(text) => setFilter({ by: text })}
        />
        <label class="filter">
          <span class="caption">Direction</span>
          <select
            value={outbound ? "outbound" : ""}
            onChange={(event) => setFilter({ direction: event.currentTarget.value })}
          >
            <option value="">inbound</option>
            <option value="outbound">outbound</option>
          </select>
        </label>
        <label class="filter">
          <span class="caption">Window</span>
          <select
            value={since}
            onChange={(event) => setFilter({ since: event.currentTarget.value })}
          >
            {[...new Set([...WINDOWS, since])].map((each) => (
              <option key={each} value={each}>
                last {each}
              </option>
            ))}
          </select>
          {problems.since === undefined ? null : (
            <span class="caption wrong">{problems.since}</span>
          )}
        </label>
      </div>
      <FilterHelp>
        {outbound ? "Destinations" : "Sources"} also takes an address group (
        <code>group:office</code>)
        {outbound ? (
          <>
            {" "}
            or a domain (<code>*.example.com</code>)
          </>
        ) : null}
        .
      </FilterHelp>
      <p class="summary">
        <label class="check">
          <input
            type="checkbox"
            checked={onlyNotAllowed}
            onChange={(event) =>
              setFilter({ verdict: event.currentTarget.checked ? "denied" : "" })
            }
          />
          Only denied or would be denied
        </label>
        {workload === "" ? null : (
          <button
            type="button"
            class="chip"
            title="Remove this filter"
            onClick={() => setFilter({ workload: "" })}
          >
            {outbound ? "from" : "to"} {workload} <span aria-hidden="true">×</span>
          </button>
        )}
      </p>
    </>
  );
}

interface FlowListProps {
  readonly params: FlowParams;
  readonly onProblems: (problems: FlowFilterProblems) => void;
}

function FlowList({ params, onProblems }: FlowListProps) {
  const { page = "", row = "" } = viewState.value;
  const { answer, problem } = useQuery("flowList", {
    ...params,
    page: Math.max(1, Number.parseInt(page, 10) || 1),
  });
  const problems = answer?.problems ?? {};
  useEffect(() => onProblems(problems), [JSON.stringify(problems)]);
  if (problem !== undefined) return <FlowProblem problem={problem} />;
  if (answer === undefined) return <Loading what="flows" />;
  if (Object.keys(problems).length > 0)
    return <p class="empty">Correct the filter to see flows.</p>;
  return (
    <>
      <GapNote gaps={answer.gaps} />
      <LeftOutNote workloads={answer.deletedLeftOut} />
      <Toolbar answer={answer} params={params} />
      <div class={row === "" ? undefined : "beside"}>
        {answer.total === 0 && answer.isComplete ? (
          <p class="empty">No recorded flow matches these filters.</p>
        ) : (
          <FlowTable
            key={answer.page}
            rows={answer.rows}
            outbound={params.outbound}
            selected={row}
          />
        )}
        {row === "" ? null : <FlowRulePanel key={row} params={params} row={row} />}
      </div>
    </>
  );
}

function Toolbar({
  answer,
  params,
}: {
  readonly answer: FlowListAnswer;
  readonly params: FlowParams;
}) {
  const { page, total, isComplete } = answer;
  const [isExporting, setExporting] = useState(false);
  const pages = Math.max(page, Math.ceil(total / FLOWS_PER_PAGE));
  const turn = (to: number) => {
    if (to >= 1 && to <= pages) updateViewState({ page: to === 1 ? "" : `${to}`, row: "" });
  };
  return (
    <div class="flow-toolbar">
      <span class="total" role="status" aria-busy={!isComplete}>
        {formatCount(total, "flow")}
        {isComplete ? "" : " so far; still loading flows and gaps …"}
      </span>
      {pages === 1 ? null : (
        <nav aria-label="Pages">
          <button type="button" aria-disabled={page === 1} onClick={() => turn(page - 1)}>
            Previous
          </button>
          <span>
            Page {formatNumber(page)} of {formatNumber(pages)}
          </span>
          <button type="button" aria-disabled={page === pages} onClick={() => turn(page + 1)}>
            Next
          </button>
        </nav>
      )}
      <button type="button" onClick={() => setExporting(!isExporting)}>
        {isExporting ? "Cancel export" : "Export CSV"}
      </button>
      {isExporting ? <CsvDownload params={params} onDone={() => setExporting(false)} /> : null}
    </div>
  );
}

/** Saves all rows as a file once they have arrived. */
function CsvDownload({
  params,
  onDone,
}: {
  readonly params: FlowParams;
  readonly onDone: () => void;
}) {
  const { answer, problem } = useQuery("flowCsv", params);
  useEffect(() => {
    if (answer === undefined) return;
    const link = document.createElement("a");
    link.href = URL.createObjectURL(answer.file);
    link.download = answer.name;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_MS);
    onDone();
  }, [answer !== undefined]);
  return (
    <span class="caption" role="status">
      {problem?.message ?? "Preparing the file …"}
    </span>
  );
}
