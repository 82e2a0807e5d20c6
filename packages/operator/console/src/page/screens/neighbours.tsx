import type { Cell, MatrixAnswer, MatrixGroup } from "../../shared/matrix.ts";
import { usePanelFocus } from "../components/panel-focus.ts";
import { updateViewState } from "../view-state.ts";
import { closePanel } from "./cell-panel.tsx";
import { groupName } from "./matrix-table.tsx";

const MAX_VISIBLE = 30;
const LINE = 46;
const WIDTH = 56;

interface Neighbour {
  readonly group: MatrixGroup;
  readonly cell: Cell;
}

interface NeighboursProps {
  readonly answer: MatrixAnswer;
  readonly group: string;
}

/** Diagram of one group with its allowed sources and destinations. */
export function Neighbours({ answer, group: key }: NeighboursProps) {
  const panel = usePanelFocus();
  const { rows, columns, cells, by } = answer;
  const row = rows.findIndex((each) => each.key === key);
  const column = columns.findIndex((each) => each.key === key);
  const group = rows[row] ?? columns[column];
  if (group === undefined) return null;
  const callers = rows.flatMap((each, at) => neighbour(each, cells[at]?.[column]));
  const called = columns.flatMap((each, at) => neighbour(each, cells[row]?.[at]));
  const lines = Math.max(linesOf(callers.length), linesOf(called.length));
  const height = LINE * lines;
  return (
    <aside
      class="panel neighbours"
      ref={panel}
      tabIndex={-1}
      aria-label={`Neighbours of ${groupName(group, by)}`}
    >
      <button type="button" class="plain close" onClick={closePanel} aria-label="Close">
        ×
      </button>
      <h2>Neighbours of {groupName(group, by)}</h2>
      <div class="picture" style={{ "--lines": lines }}>
        <Side
          title="Allowed sources"
          neighbours={callers}
          by={by}
          open={(each) => updateViewState({ from: each, to: key, group: "" })}
        />
        <Lines count={callers.length} height={height} isLeft={true} />
        <strong class="middle">{groupName(group, by)}</strong>
        <Lines count={called.length} height={height} isLeft={false} />
        <Side
          title="Allowed destinations"
          neighbours={called}
          by={by}
          open={(each) => updateViewState({ from: key, to: each, group: "" })}
        />
      </div>
    </aside>
  );
}

/** Returns the number of list items of one side, including "none" or "and N more". */
function linesOf(neighbours: number): number {
  return Math.max(1, Math.min(MAX_VISIBLE + 1, neighbours));
}

function neighbour(group: MatrixGroup, cell: Cell | undefined): Neighbour[] {
  return cell === undefined || cell.pairs === 0 ? [] : [{ group, cell }];
}

interface SideProps {
  readonly title: string;
  readonly neighbours: readonly Neighbour[];
  readonly by: string;
  readonly open: (key: string) => void;
}

function Side({ title, neighbours, by, open }: SideProps) {
  const more = neighbours.length - MAX_VISIBLE;
  return (
    <ul aria-label={title} style={{ "--own-lines": linesOf(neighbours.length) }}>
      {neighbours.length === 0 ? <li class="quiet">none</li> : null}
      {neighbours.slice(0, MAX_VISIBLE).map(({ group, cell }) => (
        <li key={group.key}>
          <button type="button" onClick={() => open(group.key)} title={cell.ports}>
            <b class={`sign ${cell.verdict}`} aria-hidden="true" />
            {groupName(group, by)}
            <span class="caption">{cell.ports}</span>
          </button>
        </li>
      ))}
      {more > 0 ? <li class="quiet">and {more} more</li> : null}
    </ul>
  );
}

interface LinesProps {
  readonly count: number;
  readonly height: number;
  readonly isLeft: boolean;
}

function Lines({ count, height, isLeft }: LinesProps) {
  const visible = Math.min(count, MAX_VISIBLE);
  const top = (height - linesOf(count) * LINE) / 2;
  const [outer, inner] = isLeft ? [0, WIDTH] : [WIDTH, 0];
  const half = WIDTH / 2;
  return (
    <svg
      width={WIDTH}
      height={height}
      viewBox={`0 0 ${WIDTH} ${height}`}
      preserveAspectRatio="none"
      aria-hidden="true"
    >
      {Array.from({ length: visible }, (_line, at) => {
        const y = top + (at + 0.5) * LINE;
        const path = `M${outer} ${y} C${half} ${y} ${half} ${height / 2} ${inner} ${height / 2}`;
        return <path key={y} d={path} />;
      })}
    </svg>
  );
}
