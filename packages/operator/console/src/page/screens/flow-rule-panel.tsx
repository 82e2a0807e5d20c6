import { useEffect } from "preact/hooks";
import type { FlowParams, FlowRuleAnswer } from "../../shared/flows.ts";
import { useQuery } from "../client.ts";
import { useCopy } from "../components/command.tsx";
import { usePanelFocus } from "../components/panel-focus.ts";
import { QueryResult } from "../components/problem.tsx";
import { RuleLink } from "../components/rule-link.tsx";
import { ViewLink } from "../components/view-link.tsx";
import { updateViewState } from "../view-state.ts";
import { FlowVerdictBadge } from "./flow-table.tsx";

/** Side panel for a flow that is not allowed: the ruleset that would allow it. */
export function FlowRulePanel({
  params,
  row,
}: {
  readonly params: FlowParams;
  readonly row: string;
}) {
  const answered = useQuery("flowRule", { ...params, row });
  const panel = usePanelFocus();
  // On a narrow screen the panel is above the table.
  useEffect(() => {
    panel.current?.scrollIntoView({ block: "nearest" });
  }, [answered.answer !== undefined]);
  return (
    <aside class="panel" ref={panel} tabIndex={-1} aria-label="How to allow the selected flow">
      <button
        type="button"
        class="plain close"
        onClick={() => updateViewState({ row: "" })}
        aria-label="Close"
      >
        ×
      </button>
      <QueryResult of={answered} what="rules">
        {(answer) => <FlowRule answer={answer} outbound={params.outbound} />}
      </QueryResult>
    </aside>
  );
}

function FlowRule({
  answer,
  outbound,
}: {
  readonly answer: FlowRuleAnswer;
  readonly outbound: boolean;
}) {
  const { row, yaml, summary, warning } = answer;
  const { feedback, copy } = useCopy(yaml);
  const address = row.addresses[0]?.replace(/\/(32|128)$/, "") ?? "";
  const peer = row.isPeerWorkload
    ? {}
    : outbound
      ? { to: row.names?.[0] ?? address }
      : { from: address };
  return (
    <>
      <h2>
        {row.from} <span class="quiet">→</span> {row.to}
      </h2>
      <p>
        <FlowVerdictBadge verdict={row.verdict} /> on {row.port}
        {row.rule === "" ? null : (
          <>
            {" "}
            by <RuleLink name={row.rule} />
          </>
        )}
      </p>
      <p class="answer">{summary}</p>
      {warning === "" ? null : <p class="note warn">{warning}</p>}
      {yaml === "" ? null : (
        <>
          <pre class="yaml">{yaml}</pre>
          <p class="caption">
            Add it to your policy tree and review it with <code>ringwall plan</code>. The rules of
            the other end must allow the flow too.
          </p>
        </>
      )}
      <p class="further">
        {yaml === "" ? null : (
          <button type="button" onClick={copy}>
            <span role="status">{feedback || "Copy YAML"}</span>
          </button>
        )}
        <ViewLink
          class="button"
          to={{ view: "ask", from: row.from, to: row.to, ...peer, target: row.port }}
        >
          Explain both ends
        </ViewLink>
      </p>
    </>
  );
}
