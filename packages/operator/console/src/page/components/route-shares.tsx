import type { RouteAnswer } from "../../shared/explain.ts";
import { formatCount } from "./numbers.ts";

/** A route's shares by split and by port, with its notes and warnings. */
export function RouteShares({ route }: { readonly route: RouteAnswer }) {
  const { shares, ports, notes, warnings } = route;
  return (
    <>
      {shares.map(({ tags, percent, endpoints }) => (
        <p key={tags} class="split">
          <span class="number">{percent}</span> {tags}{" "}
          <span class="caption">
            {endpoints === 0 ? "no endpoint" : formatCount(endpoints, "endpoint")}
          </span>
        </p>
      ))}
      <PortShares ports={ports} />
      {notes.map((note) => (
        <p key={note} class="caption">
          {note}
        </p>
      ))}
      {warnings.map((warning) => (
        <p key={warning} class="warn">
          {warning}
        </p>
      ))}
    </>
  );
}

/** Each endpoint's share of the calls, with one line for the ports that are alike. */
export function PortShares({ ports }: Pick<RouteAnswer, "ports">) {
  return (
    <>
      {ports.map(({ title, endpoints }) => (
        <p key={title} class="caption port-shares">
          {title}: {endpoints}
        </p>
      ))}
    </>
  );
}
