import { type DayOfDenials, SUMMARY_DAYS, type SummaryAnswer } from "../../../shared/dashboard.ts";
import { formatCount, formatNumber } from "../../components/numbers.ts";
import { RuleLink } from "../../components/rule-link.tsx";
import { Time } from "../../components/time.tsx";
import { ExplainLink, FlowLink, Panel, ShortList, SINCE } from "./panel.tsx";

const DAY_MS = 86_400_000;
const dates = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", timeZone: "UTC" });
const compact = new Intl.NumberFormat("en", { notation: "compact" });

interface SummaryProps {
  readonly answer: SummaryAnswer;
}

/** A bar chart of the connections that no rule allowed. */
export function DeniedChart({ answer: { days, missingCount, installedUnixMs = 0 } }: SummaryProps) {
  const most = Math.max(1, ...days.map(({ denied, wouldBeDenied }) => denied + wouldBeDenied));
  return (
    <Panel name="denials" title="Denied connections per day (UTC)">
      <ol class="chart">
        {days.map((day) => (
          <DayBar
            key={day.unixMs}
            day={day}
            most={most}
            isEarly={day.unixMs + DAY_MS <= installedUnixMs}
          />
        ))}
      </ol>
      <p class="key caption">
        <span>
          <span class="fill denied" /> denied
        </span>
        <span>
          <span class="fill would-be-denied" /> would be denied
        </span>
        {missingCount === 0 ? null : (
          <span class="warn">
            ? flow data is incomplete for {formatCount(missingCount, "workload")}
          </span>
        )}
      </p>
    </Panel>
  );
}

interface DayBarProps {
  readonly day: DayOfDenials;
  readonly most: number;
  /** True for a day before the installation existed. */
  readonly isEarly: boolean;
}

function DayBar({ day, most, isEarly }: DayBarProps) {
  const { unixMs, denied, wouldBeDenied, missing } = day;
  const total = denied + wouldBeDenied;
  const gaps = missing === 0 ? "" : `; gaps on ${formatCount(missing, "workload")}`;
  const counts = `${formatNumber(denied)} denied, ${formatNumber(wouldBeDenied)} would be denied${gaps}`;
  const text = `${dates.format(unixMs)}: ${isEarly && total === 0 ? "before the installation" : counts}`;
  const part = (name: string, count: number) =>
    count === 0 ? null : (
      <span class={`fill ${name}`} style={{ height: `calc(var(--plot) * ${count / most})` }} />
    );
  return (
    <li title={text}>
      <span class="column" role="img" aria-label={text}>
        <span class="total">
          {total === 0 && (missing > 0 || isEarly) ? "" : compact.format(total)}
          {missing === 0 ? null : <span class="warn">?</span>}
        </span>
        {part("would-be-denied", wouldBeDenied)}
        {part("denied", denied)}
      </span>
      <span class="caption" aria-hidden="true">
        {dates.format(unixMs)}
      </span>
    </li>
  );
}

/** The flows with the most connections that no rule allowed. */
export function TopDeniedPanel({ answer: { topDenied, missingCount } }: SummaryProps) {
  return (
    <Panel
      name="top-denied"
      title={`Top denied flows in ${SUMMARY_DAYS} days`}
      commands={[
        `flows --not-allowed --since ${SINCE}`,
        `flows --outbound --not-allowed --since ${SINCE}`,
      ]}
    >
      {topDenied.length === 0 ? (
        <p class="quiet">
          {missingCount === 0
            ? "The rules allowed every flow."
            : "None was recorded, but the flow data is incomplete."}
        </p>
      ) : (
        <table class="plain-table">
          <thead>
            <tr>
              <th scope="col">Flow</th>
              <th scope="col">Verdict</th>
              <th scope="col" class="number">
                Connections
              </th>
              <th scope="col" class="wide number">
                Last seen
              </th>
            </tr>
          </thead>
          <tbody>
            {topDenied.map((flow, at) => (
              <tr key={at}>
                <td>
                  <FlowLink flow={flow} />
                  {flow.isOutbound ? <small class="quiet"> outbound</small> : null}
                </td>
                <td class={flow.isEnforced ? "bad" : "warn"}>
                  {flow.isEnforced ? "denied" : "would be denied"} <ExplainLink flow={flow} />
                </td>
                <td class="number">{formatNumber(flow.connections)}</td>
                <td class="wide number quiet">
                  <Time unixMs={flow.lastUnixMs} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Panel>
  );
}

/** The allow rules that no flow used. */
export function UnusedRulesPanel({ answer }: SummaryProps) {
  const { unused, unusedCount, unknownCount, installedUnixMs } = answer;
  return (
    <Panel
      name="unused-rules"
      title={`Rules unused for ${SUMMARY_DAYS} days`}
      commands={["flows --unused-rules"]}
    >
      {unusedCount + unknownCount === 0 ? <p class="quiet">No allow rule is unused.</p> : null}
      {unusedCount === 0 ? null : (
        <ShortList name="rules" rows={unused} total={unusedCount}>
          {({ id, name, isOutbound, workloads }) => (
            <li key={id}>
              <span class="rule-name">
                <RuleLink name={name} />
              </span>
              <span class="caption">
                {isOutbound ? "outbound, " : ""}on {formatCount(workloads, "workload")}
              </span>
            </li>
          )}
        </ShortList>
      )}
      {unknownCount === 0 ? null : installedUnixMs === undefined ? (
        <p class="warn">
          Not known for {formatCount(unknownCount, "rule")}, because the flow data has gaps.
        </p>
      ) : (
        <p class="quiet">
          Without a flow so far: {formatCount(unknownCount, "rule")}. Recording began on{" "}
          {dates.format(installedUnixMs)}, so it is too early to tell.
        </p>
      )}
    </Panel>
  );
}
