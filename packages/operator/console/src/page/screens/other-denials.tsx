import type { FlowParams, OtherDenials } from "../../shared/flows.ts";
import { useQuery } from "../client.ts";
import { formatCount } from "../components/numbers.ts";
import { ViewLink } from "../components/view-link.tsx";

/** Counts the denials that were recorded in the direction that the Flows screen does not show. */
export function OtherDenialsNote({ params }: { readonly params: FlowParams }) {
  const { answer, problem } = useQuery("otherDenials", params);
  const direction = params.outbound ? "inbound" : "outbound";
  if (problem !== undefined || answer === undefined) {
    return (
      <p class="other-denials caption">
        {problem === undefined
          ? `Counting ${direction} denials …`
          : `The ${direction} denials are not known: ${problem.message}`}
      </p>
    );
  }
  if (answer.length === 0) return null;
  const found = answer.filter(({ total }) => total > 0);
  if (found.length === 0) {
    const gaps = Math.max(...answer.map(({ missing }) => missing));
    return (
      <p class="other-denials caption">
        No {direction} denial is recorded for these filters.
        {gaps === 0 ? "" : ` That data is incomplete for ${formatCount(gaps, "workload")}.`}
      </p>
    );
  }
  return (
    <>
      {found.map((each) => (
        <Found key={JSON.stringify(each.params)} {...each} />
      ))}
    </>
  );
}

function Found({ params, total }: OtherDenials) {
  const { selector, workload, peer, port, since, outbound } = params;
  const own = `${selector} ${workload}`.trim();
  const [from, to] = outbound ? [own, peer] : [peer, own];
  const direction = outbound ? "outbound" : "";
  return (
    <p class="other-denials note warn">
      Also denied or would be denied, and not listed here:{" "}
      <ViewLink
        to={{ view: "flows", direction, verdict: "denied", selector, workload, peer, port, since }}
      >
        {formatCount(total, `${direction || "inbound"} flow`)}
        {from && ` from ${from}`}
        {to && ` to ${to}`}
      </ViewLink>
    </p>
  );
}
