import { type CellAnswer, type DeniedPort, flowCellKey } from "../../shared/matrix.ts";
import { type MatrixParams, matrixKey } from "../../shared/queries.ts";
import { useQuery } from "../client.ts";
import { formatCount } from "../components/numbers.ts";
import { ViewLink } from "../components/view-link.tsx";

const PORTS_SHOWN = 20;

interface CellFlowsProps {
  readonly cell: CellAnswer;
  readonly query: MatrixParams;
}

/** Names the ports of a matrix cell that were not allowed, and links to the cell's flows. */
export function CellFlows({
  cell: { flows, callers, called, restrictions },
  query,
}: CellFlowsProps) {
  // Flows are summed by label, so there are no sums for single workloads.
  const { answer } = useQuery("seen", { ...query, by: query.by === "id" ? "" : query.by });
  const seen =
    answer?.matrix === matrixKey(query)
      ? answer.cells.get(flowCellKey(callers, called))
      : undefined;
  const denied = seen?.deniedPorts ?? [];
  const linkTo = ({ port, outbound }: DeniedPort) =>
    ({
      view: "flows",
      port,
      verdict: "denied",
      ...(outbound ? { ...flows.outbound, direction: "outbound" } : flows.inbound),
    }) as const;
  // Each end records its own verdict, and a destination never sees what the source drops.
  const hasOutbound =
    callers.kind !== "addresses" && restrictions.some(({ end }) => end === "source");
  const atSource = { view: "flows", ...flows.outbound, direction: "outbound" } as const;
  const atDestination = { view: "flows", ...flows.inbound } as const;
  const isDeniedAtSource = Boolean(seen?.deniedAtSource);
  return (
    <>
      {denied.length === 0 ? null : (
        <>
          <h3>Not allowed in the last 24 hours</h3>
          <ul class="denied-ports">
            {denied.slice(0, PORTS_SHOWN).map((each) => (
              <li key={`${each.port} ${each.outbound}`}>
                <ViewLink to={linkTo(each)} class="workload">
                  {each.port}
                </ViewLink>{" "}
                <span class="caption">
                  {formatCount(each.connections, "connection")}, at the{" "}
                  {each.outbound ? "source" : "destination"}
                </span>
              </li>
            ))}
            {denied.length > PORTS_SHOWN ? (
              <li class="quiet">and {formatCount(denied.length - PORTS_SHOWN, "more port")}</li>
            ) : null}
          </ul>
        </>
      )}
      <p class="further">
        <ViewLink class="button" to={isDeniedAtSource ? atSource : atDestination}>
          Show flows
        </ViewLink>
        {isDeniedAtSource || hasOutbound ? (
          <ViewLink class="button" to={isDeniedAtSource ? atDestination : atSource}>
            As the {isDeniedAtSource ? "destinations" : "sources"} saw them
          </ViewLink>
        ) : null}
      </p>
    </>
  );
}
