import { useState } from "preact/hooks";
import type { ChangeFilter, ChangesAnswer, EventsAnswer } from "../../shared/changes.ts";
import { type QueryState, useQuery } from "../client.ts";
import { Command, shellQuote } from "../components/command.tsx";
import { QueryResult } from "../components/problem.tsx";
import { ExactTime } from "../components/time.tsx";
import { WorkloadLink } from "../components/view-link.tsx";
import { viewState } from "../view-state.ts";
import { ChangeFilters } from "./change-filters.tsx";
import { ChangeTable } from "./change-table.tsx";
import { timeline } from "./change-timeline.ts";

const COMMITS_PER_PAGE = 50;
const AUDIT_RECORDS_PER_PAGE = 2_000;
const EVENTS = "Joins, removals and revocations";

/** Lists commits with their rollout progress, and the hosts that joined or left. */
export function ChangesScreen() {
  const { since = "", until = "", author = "", workload = "" } = viewState.value;
  const filter = { since, until, author, workload };
  // The key keeps the rows of one filter from being shown under another.
  return (
    <div class="screen changes">
      <div class="head">
        <h1>Changes</h1>
        <Command command={historyCommand(filter)} />
      </div>
      <ChangeFilters filter={filter} />
      <Pages key={JSON.stringify(filter)} filter={filter} />
    </div>
  );
}

function historyCommand({ since, until }: ChangeFilter, id = ""): string {
  const options = Object.entries({ since, until }).flatMap(([name, text]) =>
    text === "" ? [] : `--${name} ${shellQuote(text)}`,
  );
  return ["history", ...options, ...(id === "" ? [] : ["--", id])].join(" ");
}

function Pages({ filter }: { readonly filter: ChangeFilter }) {
  const [pages, setPages] = useState(1);
  const answered = useQuery("changes", { ...filter, most: pages * COMMITS_PER_PAGE });
  return (
    <QueryResult of={answered} what="changes">
      {(answer) => (
        <ChangeList
          filter={filter}
          answer={answer}
          pages={pages}
          onMore={() => setPages(pages + 1)}
        />
      )}
    </QueryResult>
  );
}

interface ChangeListProps {
  readonly filter: ChangeFilter;
  readonly answer: ChangesAnswer;
  readonly pages: number;
  readonly onMore: () => void;
}

function ChangeList({ filter, answer, pages, onMore }: ChangeListProps) {
  const { commits, versions, more, workload, gap } = answer;
  const floorUnixMs = more ? ((commits.at(-1) ?? versions.at(-1))?.timeUnixMs ?? 0) : 0;
  const maxRecords = pages * AUDIT_RECORDS_PER_PAGE;
  const audited = useQuery("events", { ...filter, workload, floorUnixMs, maxRecords });
  const events = audited.problem === undefined ? audited.answer : undefined;
  const rows = timeline(answer, events?.events ?? []);
  return (
    <>
      {workload === "" ? null : (
        <div class="head">
          <p>
            The policy versions of <WorkloadLink id={workload} />. Commits cause them, and so do
            changes of its peers.
          </p>
          <Command command={historyCommand(filter, workload)} />
        </div>
      )}
      {gap === "" ? null : <p class="gap warn">Incomplete: {gap}.</p>}
      <EventsNote of={audited} />
      {rows.length === 0 ? <p class="empty">{emptyText(filter)}</p> : <ChangeTable rows={rows} />}
      {more ? (
        <p class="gap">
          Changes before <ExactTime unixMs={floorUnixMs} /> are not shown yet.
        </p>
      ) : null}
      {more || events?.gap?.cause === "limit" ? (
        <button type="button" onClick={onMore}>
          Show older changes
        </button>
      ) : null}
    </>
  );
}

function emptyText(filter: ChangeFilter): string {
  if (filter.workload.trim() !== "") return "No policy version to list.";
  const isFiltered = Object.values(filter).some((text) => text !== "");
  return isFiltered ? "No commit matches." : "No commits yet. Create one with: ringwall apply";
}

/** Says which host events the list has, and which it lacks. */
function EventsNote({ of: { answer, problem } }: { readonly of: QueryState<EventsAnswer> }) {
  if (problem !== undefined) {
    return (
      <p class="events-note warn" role="status">
        {EVENTS} are left out:{" "}
        {problem.kind === "denied"
          ? "your role may not read the audit log. An operator can list them with ringwall audit."
          : problem.message}
      </p>
    );
  }
  if (answer === undefined)
    return (
      <p class="caption" role="status">
        Loading joins, removals and revocations …
      </p>
    );
  const { gap } = answer;
  if (gap?.cause === "limit") {
    return (
      <p class="events-note warn" role="status">
        {EVENTS} before <ExactTime unixMs={gap.beforeUnixMs} /> are not shown yet.
      </p>
    );
  }
  return (
    <p class="events-note caption" role="status">
      {EVENTS} come from the audit log
      {gap === undefined ? null : gap.beforeUnixMs === 0 ? (
        ", which is empty"
      ) : (
        <>
          , which begins at <ExactTime unixMs={gap.beforeUnixMs} />
        </>
      )}
      . It does not record pods, containers or automatic removals.
    </p>
  );
}
