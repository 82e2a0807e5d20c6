import type { ComponentChildren } from "preact";
import { groupingName, type MatrixAnswer } from "../../shared/matrix.ts";
import type { MatrixParams } from "../../shared/queries.ts";
import { FilterField } from "../components/filter-field.tsx";
import { FilterHelp } from "../components/filter-help.tsx";
import { updateViewState } from "../view-state.ts";

interface GroupControlsProps {
  /** Undefined until the first matrix loads, or if the fleet is too large for an unfiltered one. */
  readonly answer: MatrixAnswer | undefined;
  readonly query: MatrixParams;
  /** Further controls of the screen. */
  readonly children: ComponentChildren;
}

/** The label to group by and the two filters, for the matrix and the map. */
export function GroupControls({ answer, query, children }: GroupControlsProps) {
  const set = (parts: Readonly<Record<string, string>>) =>
    updateViewState({ from: "", to: "", group: "", around: "", ...parts }, true);
  return (
    <>
      <div class="controls">
        {answer === undefined ? null : (
          <label>
            <span class="caption">Group by</span>
            <select value={answer.by} onChange={(event) => set({ by: event.currentTarget.value })}>
              {answer.keys.map(({ key, values }) => (
                <option key={key} value={key}>
                  {groupingName(key)} ({values})
                </option>
              ))}
              <option value="id">individual workloads ({answer.workloads})</option>
            </select>
          </label>
        )}
        <FilterField
          label="Sources"
          value={query.callers}
          placeholder="all workloads"
          problem={answer?.problems.callers ?? ""}
          isFirst={true}
          onInput={(callers) => set({ callers })}
        />
        <FilterField
          label="Destinations"
          value={query.called}
          placeholder="all workloads"
          problem={answer?.problems.called ?? ""}
          onInput={(called) => set({ called })}
        />
        {children}
      </div>
      <FilterHelp />
    </>
  );
}
