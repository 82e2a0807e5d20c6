import { useEffect, useRef, useState } from "preact/hooks";
import {
  type Cell,
  type FlowsAnswer,
  flowCellKey,
  groupingName,
  type MatrixAnswer,
  type MatrixGroup,
} from "../../shared/matrix.ts";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { nextPosition } from "../grid-navigation.ts";
import { updateViewState, viewState } from "../view-state.ts";
import { type FlowMark, flowMark } from "./flow-marks.tsx";

const VERDICT_LABELS: Readonly<Record<Cell["verdict"], string>> = {
  all: "all",
  some: "some",
  none: "none",
  nobody: "–",
};

/** Returns a group's display name. */
export function groupName({ key, kind, groups, name }: MatrixGroup, by: string): string {
  if (name !== undefined) return name;
  switch (kind) {
    case "without":
      return `no ${by}`;
    case "rest":
      return `others (${groups})`;
    case "addresses":
      return key.replace(/^(group|outside):/, "");
    case "label":
      return key;
  }
}

interface MatrixTableProps {
  readonly answer: MatrixAnswer;
  /** Observed flows. Undefined if unavailable. */
  readonly seen: FlowsAnswer | undefined;
}

/** The matrix: rows are sources, columns are destinations. Arrow keys move a roving focus. */
export function MatrixTable({ answer, seen }: MatrixTableProps) {
  const body = useRef<HTMLTableSectionElement>(null);
  const { from = "", to = "", hide = "" } = viewState.value;
  const { columns, by } = answer;
  // Scroll the selected cell into view, for users who arrive through a link.
  useEffect(() => {
    const open = body.current?.querySelector("button[aria-expanded=true]");
    open?.scrollIntoView({ block: "nearest", inline: "center" });
  }, [from, to]);
  const rows = answer.rows
    .map((group, at) => ({ group, cells: answer.cells[at] ?? [] }))
    .filter(({ group }) => hide === "" || !group.isEverywhere);
  const [focused, setFocused] = useState<readonly [number, number]>([0, 0]);
  const press = (event: KeyboardEvent) => {
    const cell = event.target instanceof Element ? event.target.closest("td") : null;
    const row = cell?.parentElement;
    if (!cell || !(row instanceof HTMLTableRowElement)) return;
    const at = [row.sectionRowIndex, cell.cellIndex - 1] as const;
    const next = nextPosition(event.key, at, [rows.length, columns.length]);
    if (next === undefined) return;
    event.preventDefault();
    setFocused(next);
    const button = body.current?.rows[next[0]]?.cells[next[1] + 1]?.querySelector("button");
    button?.focus();
    button?.scrollIntoView({ block: "nearest", inline: "nearest" });
  };
  if (rows.length === 0 || columns.length === 0) {
    return <p class="empty">No workload matches the filters.</p>;
  }
  // A filter can remove the cell that had the focus.
  const first = Math.min(focused[0], rows.length - 1);
  const second = Math.min(focused[1], columns.length - 1);
  return (
    <div class="matrix-scroller">
      <table class="matrix">
        <caption class="hidden">
          Sources in rows and destinations in columns, grouped by {groupingName(by)}
        </caption>
        <thead>
          <tr>
            <th scope="col" class="corner">
              {by === "id" ? "workload" : groupingName(by)}
            </th>
            {columns.map((group) => (
              <th key={group.key} scope="col">
                <GroupButton group={group} by={by} />
                <NotEnforcedLabel group={group} />
              </th>
            ))}
          </tr>
        </thead>
        <tbody ref={body} onKeyDown={press}>
          {rows.map(({ group, cells }, row) => (
            <tr key={group.key} class={group.kind}>
              <th scope="row">
                <GroupButton group={group} by={by} />
              </th>
              {columns.map((column, at) => (
                <MatrixCell
                  key={column.key}
                  cell={cells[at]}
                  mark={cellFlowMark(seen, group, column, cells[at])}
                  label={`${groupName(group, by)} to ${groupName(column, by)}`}
                  isOpen={from === group.key && to === column.key}
                  takesFocus={row === first && at === second}
                  open={() => updateViewState({ from: group.key, to: column.key, group: "" })}
                />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Warns that some or all workloads of a destination group do not enforce their rules. */
function NotEnforcedLabel({ group: { open, size } }: { readonly group: MatrixGroup }) {
  if (open === 0) return null;
  return (
    <span class="open">
      {open === size
        ? "not enforced"
        : `${formatNumber(open)} of ${formatNumber(size)} not enforced`}
    </span>
  );
}

function GroupButton({ group, by }: { readonly group: MatrixGroup; readonly by: string }) {
  const { key, kind, size, cidrs } = group;
  const name = groupName(group, by);
  if (kind === "addresses") {
    return (
      <span class="group" title={cidrs.join(", ")}>
        {name}
        <span class="caption">{key.startsWith("group:") ? "address group" : "addresses"}</span>
      </span>
    );
  }
  // A service gets a line of its own, so that its name is not broken in the middle.
  const project = kind === "label" && group.name ? name.slice(0, name.indexOf("/") + 1) : "";
  return (
    <button
      type="button"
      class="group"
      onClick={() => updateViewState({ group: key, from: "", to: "" })}
      title={`${formatCount(size, "workload")}; show neighbours`}
    >
      {project === "" ? null : <span class="project">{project}</span>}
      {name.slice(project.length)}
      {by === "id" ? null : <span class="caption">{formatNumber(size)}</span>}
    </button>
  );
}

function cellFlowMark(
  seen: FlowsAnswer | undefined,
  row: MatrixGroup,
  column: MatrixGroup,
  cell: Cell | undefined,
): FlowMark | undefined {
  // If no flows were recorded at all, "never seen" would reflect missing data, not unused rules.
  if (seen === undefined || cell === undefined || seen.cells.size === 0) return undefined;
  return flowMark(cell.verdict, seen.cells.get(flowCellKey(row, column)), seen.isWhole);
}

interface MatrixCellProps {
  readonly cell: Cell | undefined;
  readonly mark: FlowMark | undefined;
  readonly label: string;
  readonly isOpen: boolean;
  readonly takesFocus: boolean;
  readonly open: () => void;
}

function MatrixCell({ cell, mark, label, isOpen, takesFocus, open }: MatrixCellProps) {
  if (cell === undefined) return <td />;
  const { verdict, pairs, of, ports } = cell;
  const some = `${formatNumber(pairs)} of ${formatNumber(of)}${cell.isPartly ? ", in part" : ""}`;
  const caption = verdict === "some" ? some : VERDICT_LABELS[verdict];
  return (
    <td class={verdict}>
      <button
        type="button"
        tabIndex={takesFocus ? 0 : -1}
        aria-label={`${label}: ${verdict === "nobody" ? "no pair" : caption}${ports === "" ? "" : `, ${ports}`}${mark === undefined ? "" : `, ${mark.caption}`}`}
        aria-expanded={isOpen}
        title={ports}
        onClick={open}
      >
        <span class="verdict-word">
          <b class={`sign ${verdict}`} />
          {caption}
        </span>{" "}
        {ports === "" ? null : <span class="ports">{ports}</span>}{" "}
        {mark === undefined ? null : (
          <span class={`seen ${mark.tone}`}>
            {mark.sign} {mark.caption}
          </span>
        )}
      </button>
    </td>
  );
}
