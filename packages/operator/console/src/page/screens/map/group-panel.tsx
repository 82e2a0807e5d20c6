import { groupingName, type MatrixAnswer } from "../../../shared/matrix.ts";
import type { MatrixParams } from "../../../shared/queries.ts";
import { usePanelFocus } from "../../components/panel-focus.ts";
import { ViewLink } from "../../components/view-link.tsx";
import { closePanel, groupFilter } from "../cell-panel.tsx";
import { groupName } from "../matrix-table.tsx";
import { describeGroup } from "./diagram.tsx";

interface GroupPanelProps {
  readonly answer: MatrixAnswer;
  readonly query: MatrixParams;
  readonly group: string;
}

/** Side panel for a node: links that split the group's traffic by another label. */
export function GroupPanel({ answer, query, group: key }: GroupPanelProps) {
  const panel = usePanelFocus();
  const { by, rows, columns, keys } = answer;
  const group = [...columns, ...rows].find((each) => each.key === key);
  if (group === undefined) return null;
  const name = groupName(group, by);
  const isSelectable = group.kind === "label" || group.kind === "without";
  const [callers, called] = [query.callers, query.called].map((filter) =>
    groupFilter(filter, group),
  );
  const drillDowns = [
    { title: `Traffic to ${name}`, callers: query.callers, called },
    { title: `Traffic from ${name}`, callers, called: query.called },
    { title: `Traffic within ${name}`, callers, called },
  ];
  const others = keys.filter((each) => each.key !== by && each.values > 1);
  return (
    <aside class="panel" ref={panel} tabIndex={-1} aria-label={`The group ${name}`}>
      <button type="button" class="plain close" onClick={closePanel} aria-label="Close">
        ×
      </button>
      <h2>{name}</h2>
      <p class="quiet">
        {group.kind === "addresses" ? group.cidrs.join(", ") : describeGroup(group)}
      </p>
      {(isSelectable && others.length > 0 ? drillDowns : []).map(({ title, ...filters }) => (
        <section key={title} aria-label={title}>
          <h3>{title}</h3>
          <p class="further">
            {others.map((each) => (
              <ViewLink
                key={each.key}
                class="button"
                to={{ view: "map", by: each.key, ...filters }}
              >
                by {groupingName(each.key)}
              </ViewLink>
            ))}
          </p>
        </section>
      ))}
      {isSelectable ? (
        <p class="further">
          <ViewLink to={{ view: "workloads", filter: called ?? "" }}>List its workloads</ViewLink>
        </p>
      ) : null}
    </aside>
  );
}
