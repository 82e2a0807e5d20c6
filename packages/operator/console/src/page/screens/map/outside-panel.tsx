import { formatCount } from "../../components/numbers.ts";
import { usePanelFocus } from "../../components/panel-focus.ts";
import { ViewLink } from "../../components/view-link.tsx";
import { closePanel } from "../cell-panel.tsx";
import { groupName } from "../matrix-table.tsx";
import type { MapEdge } from "./graph.ts";

const PORTS_SHOWN = 20;

interface OutsidePanelProps {
  /** Edges to one destination outside the fleet. */
  readonly edges: readonly MapEdge[];
  readonly by: string;
}

/** Side panel for a destination outside the fleet: its denied ports, with links to the flows. */
export function OutsidePanel({ edges, by }: OutsidePanelProps) {
  const panel = usePanelFocus();
  return (
    <aside class="panel" ref={panel} tabIndex={-1} aria-label="Denied calls to the outside">
      <button type="button" class="plain close" onClick={closePanel} aria-label="Close">
        ×
      </button>
      {edges.map(({ id, from, to, outside }) => {
        const { ports = [], flows } = outside ?? {};
        const link = { view: "flows", direction: "outbound", verdict: "denied", ...flows } as const;
        return (
          <section key={id}>
            <h2>
              {groupName(from.group, by)} <span class="quiet">→</span> {groupName(to.group, by)}
            </h2>
            <p class="quiet">The sources' outbound rules do not allow these calls.</p>
            <ul class="denied-ports">
              {ports.slice(0, PORTS_SHOWN).map(({ port, connections }) => (
                <li key={port}>
                  <ViewLink to={{ ...link, port }} class="workload">
                    {port}
                  </ViewLink>{" "}
                  <span class="caption">{formatCount(connections, "connection")}</span>
                </li>
              ))}
              {ports.length > PORTS_SHOWN ? (
                <li class="quiet">and {formatCount(ports.length - PORTS_SHOWN, "more port")}</li>
              ) : null}
            </ul>
            <p class="further">
              <ViewLink class="button" to={link}>
                Show flows
              </ViewLink>
            </p>
          </section>
        );
      })}
    </aside>
  );
}
