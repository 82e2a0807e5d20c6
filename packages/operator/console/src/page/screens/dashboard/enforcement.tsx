import {
  type GroupVerdict,
  type LabelGroup,
  type ProgressAnswer,
  SUMMARY_DAYS,
  type SummaryAnswer,
} from "../../../shared/dashboard.ts";
import { Command, shellQuote } from "../../components/command.tsx";
import { formatCount, formatNumber } from "../../components/numbers.ts";
import { ViewLink } from "../../components/view-link.tsx";
import { updateViewState } from "../../view-state.ts";
import { ExplainLink, FlowLink, Panel, ShortList } from "./panel.tsx";

const MODES = ["enforced", "unfiltered", "simulation", "visibility"] as const;
const VERDICTS = {
  safe: { sign: "●", tone: "good", text: "Safe" },
  unsafe: { sign: "▲", tone: "bad", text: "Not safe" },
  unknown: { sign: "?", tone: "warn", text: "Not known" },
} as const;

/** Each application's workloads by mode. */
export function ProgressPanel({ answer }: { readonly answer: ProgressAnswer }) {
  const { by, keys, applications, count } = answer;
  const hasUnfiltered = applications.some(({ unfiltered }) => unfiltered > 0);
  const modes = MODES.filter((mode) => hasUnfiltered || mode !== "unfiltered");
  const control = (
    <label class="caption">
      by label{" "}
      <select value={by} onChange={(event) => updateViewState({ by: event.currentTarget.value })}>
        {keys.map((key) => (
          <option key={key}>{key}</option>
        ))}
      </select>
    </label>
  );
  return (
    <Panel
      name="progress"
      title="Enforcement by application"
      control={keys.length > 1 ? control : null}
      commands={["get workloads"]}
    >
      <ShortList name="applications" rows={applications} total={count}>
        {(row) => (
          <li key={row.selector}>
            <GroupLink group={row} />
            <span class="number">
              {formatNumber(row.enforced)} of {formatNumber(row.workloads)} enforced
            </span>
            <span
              class="stack"
              role="img"
              aria-label={modes.map((mode) => `${row[mode]} ${mode}`).join(", ")}
            >
              {MODES.filter((mode) => row[mode] > 0).map((mode) => (
                <span
                  key={mode}
                  class={`fill ${mode}`}
                  style={{ flexGrow: row[mode] }}
                  title={`${formatNumber(row[mode])} ${mode}`}
                />
              ))}
            </span>
          </li>
        )}
      </ShortList>
      <p class="key caption">
        {modes.map((mode) => (
          <span key={mode}>
            <span class={`fill ${mode}`} /> {mode}
          </span>
        ))}
      </p>
    </Panel>
  );
}

/** The groups that can be enforced now, and what blocks the others. */
export function ReadinessPanel({ answer }: { readonly answer: SummaryAnswer }) {
  const { groups, groupCount, safeCount } = answer;
  const safe = groups.filter(({ verdict }) => verdict === "safe");
  const blocked = groups.filter(({ verdict }) => verdict !== "safe");
  const blockedCount = groupCount - safeCount;
  return (
    <Panel name="readiness" title="Ready to enforce">
      <p class="lead">
        {groupCount === 0
          ? "Every workload is in enforced mode."
          : `${formatNumber(safeCount)} of ${formatCount(groupCount, "remaining group")} can be enforced without denying a flow of the last ${SUMMARY_DAYS} days.`}
      </p>
      {safeCount === 0 ? null : (
        <ShortList name="safe" rows={safe} total={safeCount}>
          {(group) => <GroupRow key={group.selector} group={group} />}
        </ShortList>
      )}
      {blockedCount === 0 ? null : (
        <ShortList name="blocked" rows={blocked} total={blockedCount}>
          {(group) => <GroupRow key={group.selector} group={group} />}
        </ShortList>
      )}
    </Panel>
  );
}

function GroupRow({ group }: { readonly group: GroupVerdict }) {
  const { selector, workloads, verdict, broken, brokenCount, missingCount, gap } = group;
  const { sign, tone, text } = VERDICTS[verdict];
  const command = `mode ${shellQuote(selector)} enforced --expect ${workloads}`;
  return (
    <li>
      <span class={`state ${tone}`}>
        <span class="sign" aria-hidden="true">
          {sign}
        </span>
        {text}
      </span>
      <span>
        <GroupLink group={group} />{" "}
        <span class="caption">{formatCount(workloads, "workload")}</span>
      </span>
      {selector === "" ? null : verdict === "safe" ? (
        <Command command={command} label="mode … enforced" />
      ) : (
        <Command command={`${command} --dry-run`} label="mode … --dry-run" />
      )}
      {broken === undefined ? null : (
        <p class="caption">
          Would deny <FlowLink flow={broken} />
          {brokenCount > 1 ? ` and ${formatCount(brokenCount - 1, "more flow")}` : ""}.{" "}
          <ExplainLink flow={broken} />
        </p>
      )}
      {missingCount === 0 ? null : (
        <p class="caption">
          Flow data is incomplete for {formatCount(missingCount, "workload")}. {gap}
        </p>
      )}
    </li>
  );
}

function GroupLink({ group: { name, selector } }: { readonly group: LabelGroup }) {
  if (selector === "") return <span>{name}</span>;
  return <ViewLink to={{ view: "workloads", filter: selector }}>{name}</ViewLink>;
}
