import { useRef } from "preact/hooks";
import { shownMode, type WorkloadRow, type WorkloadsAnswer } from "../../shared/workloads.ts";
import { useQuery } from "../client.ts";
import { ModeBadge, StateBadge } from "../components/badges.tsx";
import { Command, shellQuote } from "../components/command.tsx";
import { FilterField } from "../components/filter-field.tsx";
import { FilterHelp } from "../components/filter-help.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { Prose } from "../components/prose.tsx";
import { Time } from "../components/time.tsx";
import { opensOnEnter, WorkloadLink } from "../components/view-link.tsx";
import { useVirtualList } from "../components/virtual-list.ts";
import { updateViewState, viewState } from "../view-state.ts";

/** Rows per block. The list fetches three blocks around the visible rows. */
const BLOCK = 100;

/** The filterable list of all workloads. */
export function WorkloadsScreen() {
  const { filter = "" } = viewState.value;
  const table = useRef<HTMLTableSectionElement>(null);
  const list = useVirtualList();
  const from = Math.max(0, Math.floor(list.first / BLOCK) - 1) * BLOCK;
  const answered = useQuery("workloads", { filter, from, count: 3 * BLOCK });
  const { answer } = answered;
  list.setCount(answer?.matched ?? 0);
  const setFilter = (text: string) => {
    list.toTop();
    updateViewState({ filter: text }, true);
  };
  const command =
    filter === "" ? "get workloads" : `get workloads --selector ${shellQuote(filter)}`;
  const enter = () => table.current?.querySelector<HTMLElement>("tr[data-index]")?.focus();
  return (
    <div class="screen workloads">
      <div class="head">
        <h1>Workloads</h1>
        <Command command={command} />
      </div>
      <FilterField
        label="Filter"
        value={filter}
        placeholder="role=web state=DEGRADED, an address, or part of a name"
        problem={answer?.filterProblem ?? ""}
        isFirst={true}
        onInput={setFilter}
        onDown={enter}
      />
      <FilterHelp />
      <QueryResult of={answered} what="workloads">
        {(found) => (
          <>
            <Summary answer={found} filter={filter} setFilter={setFilter} />
            <div class="scroller" ref={list.scroller} tabIndex={-1}>
              <table
                class={found.hasLongIds ? "list stacked" : "list"}
                aria-rowcount={found.matched + 1}
              >
                <thead>
                  <tr>
                    <th scope="col">Workload</th>
                    <th scope="col" class="wide">
                      Labels
                    </th>
                    <th scope="col" class="wide">
                      Mode
                    </th>
                    <th scope="col" class="wide number">
                      Version
                    </th>
                    <th scope="col">State</th>
                    <th scope="col" class="wide">
                      Address
                    </th>
                    <th scope="col" class="wide">
                      Last seen
                    </th>
                    <th scope="col" class="wide">
                      Agent
                    </th>
                  </tr>
                </thead>
                <tbody ref={table} onKeyDown={list.press}>
                  <Spacer height={list.before} />
                  {list.items.map((index) => (
                    <Row
                      key={index}
                      index={index}
                      row={found.rows[index - found.from]}
                      isReading={found.isReading}
                    />
                  ))}
                  <Spacer height={list.after} />
                </tbody>
              </table>
              {found.matched === 0 ? <EmptyList total={found.total} /> : null}
            </div>
          </>
        )}
      </QueryResult>
    </div>
  );
}

interface SummaryProps {
  readonly answer: WorkloadsAnswer;
  readonly filter: string;
  readonly setFilter: (text: string) => void;
}

function Summary({ answer, filter, setFilter }: SummaryProps) {
  const { total, matched, states, isReading } = answer;
  const rest = filter.replace(/\s*\bstate(=\S*|!=STOPPED(?!\S))/g, "").trim();
  // A stopped service matches `state=SYNCED` too.
  const termsOf = (state: string): string =>
    state === "SYNCED" && states?.STOPPED && !rest.includes("state!=")
      ? "state=SYNCED state!=STOPPED"
      : `state=${state}`;
  return (
    <p class="summary">
      <span role="status">
        {matched === total
          ? formatCount(total, "workload")
          : `${formatNumber(matched)} of ${formatCount(total, "workload")}`}
      </span>
      {states === undefined && !isReading ? (
        <span class="quiet">agent states are unknown</span>
      ) : null}
      {Object.entries(states ?? {}).map(([state, count]) => (
        <button
          type="button"
          class="chip"
          key={state}
          onClick={() => setFilter(`${rest} ${termsOf(state)}`.trim())}
        >
          {formatNumber(count)} <StateBadge name={state} />
        </button>
      ))}
    </p>
  );
}

function EmptyList({ total }: { readonly total: number }) {
  return (
    <p class="empty">
      {total === 0
        ? "No workloads are registered yet. Hosts join with a token: ringwall token create"
        : "No workload matches the filter. Press Escape to clear it."}
    </p>
  );
}

function Spacer({ height }: { readonly height: number }) {
  return height === 0 ? null : (
    <tr class="gap">
      <td colSpan={7} style={{ height: `${height}px` }} />
    </tr>
  );
}

/** Shows labels as `key=value`, like the CLI. */
export function Labels({ of: labels }: { readonly of: WorkloadRow["labels"] }) {
  return (
    <span class="labels">
      {labels.map(([key, value]) => (
        <span key={key}>
          <span class="key">{key}=</span>
          {value}
        </span>
      ))}
    </span>
  );
}

interface RowProps {
  readonly index: number;
  readonly row: WorkloadRow | undefined;
  readonly isReading: boolean;
}

function Row({ index, row, isReading }: RowProps) {
  if (row === undefined) {
    return (
      <tr data-index={index} aria-rowindex={index + 2}>
        <td class="quiet">…</td>
        <td class="wide" />
        <td colSpan={6} />
      </tr>
    );
  }
  const { id, labels, version, acked, state, detail, addresses, agentVersion } = row;
  return (
    <tr
      data-index={index}
      aria-rowindex={index + 2}
      tabIndex={-1}
      onKeyDown={opensOnEnter({ view: "workloads", id })}
    >
      <th scope="row" title={id}>
        <WorkloadLink id={id} />
        <span class="narrow caption">
          <Labels of={labels} />
        </span>
      </th>
      <td class="wide" title={labels.map((label) => label.join("=")).join(" ")}>
        <Labels of={labels} />
      </td>
      <td class="wide">
        <ModeBadge name={shownMode(row)} isReading={isReading} />
      </td>
      <td class="wide number">{versionText(version, acked)}</td>
      <td>
        {row.isQuarantined ? <span class="quarantined warn">quarantined</span> : null}
        <StateBadge name={state} isReading={isReading} />
        {detail === "" ? null : (
          <span class="caption detail" title={detail}>
            <Prose text={detail} />
          </span>
        )}
      </td>
      <td class="wide" title={addresses.join(", ")}>
        {addresses[0] ?? "–"}
        {addresses.length > 1 ? <span class="caption"> +{addresses.length - 1}</span> : null}
      </td>
      <td class="wide">
        <LastSeen row={row} />
      </td>
      <td class="wide" title={agentVersion}>
        {agentVersion || "–"}
      </td>
    </tr>
  );
}

/** The time of the latest message from a workload's agent. */
export function LastSeen({ row: { seenUnixMs } }: { readonly row: WorkloadRow }) {
  return seenUnixMs === 0 ? <span class="quiet">–</span> : <Time unixMs={seenUnixMs} />;
}

/** Formats the latest policy version, preceded by the acknowledged one if that differs. */
export function versionText(version: number, acked: number): string {
  if (version === 0 && acked === 0) return "–";
  return version === acked ? `${version}` : `${acked} → ${version}`;
}
