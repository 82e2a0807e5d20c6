import type { Counts, LatestRollout, OverviewAnswer } from "../../shared/overview.ts";
import { link, useQuery } from "../client.ts";
import { ModeBadge, StateBadge, stateMeaning } from "../components/badges.tsx";
import { Command } from "../components/command.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { Prose } from "../components/prose.tsx";
import { Time } from "../components/time.tsx";
import { ViewLink } from "../components/view-link.tsx";
import { Dashboard, FirstSteps } from "./dashboard/dashboard.tsx";

/** Display order of states and modes. */
const STATE_ORDER = ["SYNCED", "PENDING", "DEGRADED", "HELD", "UNKNOWN", "OFFLINE", "REMOVED"];
const MODE_ORDER = ["enforced", "simulation", "visibility"];
const RECENT_COMMITS = 4;

/** The overview screen: fleet health, issues, enforcement and traffic. */
export function OverviewScreen() {
  const answered = useQuery("now", {});
  return (
    <div class="screen now">
      <QueryResult of={answered} what="the fleet">
        {(answer) => <Overview answer={answer} />}
      </QueryResult>
    </div>
  );
}

function Overview({ answer }: { readonly answer: OverviewAnswer }) {
  const { total } = answer;
  return (
    <>
      <HealthSummary answer={answer} />
      <IssueList answer={answer} />
      <div class="counts">
        <CountList
          title="By state"
          counts={answer.states}
          isReading={answer.isReading}
          order={STATE_ORDER}
          filterKey="state"
          sign={(name) => <StateBadge name={name} />}
          means={stateMeaning}
        />
        <CountList
          title="By mode"
          counts={answer.modes}
          isReading={answer.isReading}
          order={MODE_ORDER}
          filterKey="mode"
          sign={(name) => <ModeBadge name={name} />}
          means={(name) =>
            name === "enforced" && answer.unfiltered > 0
              ? `${formatNumber(answer.unfiltered)} of them may not be filtered`
              : ""
          }
        />
        <RecentChanges answer={answer} />
      </div>
      {total === 0 && !answer.isReading ? <FirstSteps /> : null}
      {total ? <Dashboard workloads={total} /> : null}
    </>
  );
}

function HealthSummary({ answer }: { readonly answer: OverviewAnswer }) {
  const needs = answer.needs.length + answer.moreNeeds;
  const isOld = link.value?.state !== "live";
  const [sign, tone, caption] =
    needs > 0
      ? [
          "▲",
          answer.needs[0]?.tone === "bad" ? "bad" : "warn",
          `${formatCount(needs, "issue")} ${needs === 1 ? "needs" : "need"} attention`,
        ]
      : answer.notKnown.length > 0
        ? ["?", "warn", "Fleet health is unknown"]
        : answer.areIssuesLoading
          ? ["○", "quiet", "Loading the fleet …"]
          : isOld
            ? ["○", "quiet", "No issues at the last update"]
            : ["✓", "good", "No issues"];
  return (
    <div class="verdict">
      <div>
        <h1>
          <span class={`sign ${tone}`} aria-hidden="true">
            {sign}
          </span>
          {caption}
        </h1>
        <p class="sentence">{summaryText(answer)}</p>
        {answer.notKnown.map(({ what, why }) => (
          <p key={what} class="unknown">
            <strong>Unavailable:</strong> {what}, because {why}
          </p>
        ))}
      </div>
      <Command command="status" />
    </div>
  );
}

/** Summarizes the fleet in one sentence. An unknown count is never shown as a number. */
function summaryText(answer: OverviewAnswer): string {
  const { total, states, isReading } = answer;
  const missing = isReading ? "loading" : "unknown";
  const who =
    total === undefined ? `The number of workloads is ${missing}` : formatCount(total, "workload");
  const how =
    states === undefined
      ? `agent states are ${missing}`
      : ordered(states, STATE_ORDER)
          .map(([state, count]) => `${formatNumber(count)} ${state}`)
          .join(", ") || "no agent yet";
  return `${who}${isReading ? " so far" : ""}: ${how}; ${rolloutText(answer, missing)}.`;
}

function rolloutText({ arrival, isEmpty }: OverviewAnswer, missing: string): string {
  if (arrival === undefined) return isEmpty ? "no commit yet" : `the last commit is ${missing}`;
  const { sequence, progress } = arrival;
  if (progress === undefined) return `the rollout of commit ${sequence} is ${missing}`;
  if (progress.done) return `commit ${sequence} is on every host that is online`;
  const { acked, agents } = progress;
  if (agents === 0) return `commit ${sequence} is being rendered`;
  return `commit ${sequence} is on ${formatNumber(acked)} of ${formatCount(agents, "affected host")}`;
}

function ordered(counts: Counts, order: readonly string[]): (readonly [string, number])[] {
  const place = (name: string) => (order.includes(name) ? order.indexOf(name) : order.length);
  return Object.entries(counts).sort(([a], [b]) => place(a) - place(b));
}

interface CountListProps {
  readonly title: string;
  readonly counts: Counts | undefined;
  readonly isReading: boolean;
  readonly order: readonly string[];
  readonly filterKey: string;
  readonly sign: (name: string) => preact.VNode;
  readonly means?: (name: string) => string;
}

function CountList(props: CountListProps) {
  const { title, counts, isReading, order, filterKey, sign, means } = props;
  const all = Object.values(counts ?? {}).reduce((sum, count) => sum + count, 0);
  return (
    <section class="card">
      <h2>{title}</h2>
      {counts === undefined ? (
        <p class="quiet">{isReading ? "…" : "unknown"}</p>
      ) : all === 0 ? (
        <p class="quiet">No workloads yet.</p>
      ) : (
        <ul class="count-list">
          {ordered(counts, order).map(([name, count]) => (
            <li key={name}>
              <ViewLink to={{ view: "workloads", filter: `${filterKey}=${name}` }}>
                {sign(name)}
                <span class="number">{formatNumber(count)}</span>
              </ViewLink>
              <span class={`share ${name}`} aria-hidden="true">
                <span style={{ width: `${(100 * count) / Math.max(all, 1)}%` }} />
              </span>
              {!means?.(name) || name === "SYNCED" ? null : (
                <span class="caption">{means(name)}</span>
              )}
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

function RecentChanges({ answer }: { readonly answer: OverviewAnswer }) {
  const { arrival, isEmpty, isReading } = answer;
  return (
    <section class="card">
      <h2>Recent changes</h2>
      {arrival === undefined ? (
        <p class="quiet">
          {isEmpty
            ? "No commits yet. Create one with: ringwall apply"
            : isReading
              ? "…"
              : "unknown"}
        </p>
      ) : (
        <>
          <p class="message">{arrival.message || "no message"}</p>
          <p class="caption">
            <ViewLink to={{ view: "changes", commit: `${arrival.sequence}` }}>
              Commit {arrival.sequence}
            </ViewLink>{" "}
            by {arrival.author}, <Time unixMs={arrival.timeUnixMs} />
          </p>
          <Progress arrival={arrival} isReading={isReading} />
          <EarlierCommits before={arrival.sequence} />
        </>
      )}
    </section>
  );
}

function EarlierCommits({ before }: { readonly before: number }) {
  const { answer } = useQuery("commits", { most: RECENT_COMMITS });
  const commits = answer?.commits.filter(({ sequence }) => sequence < before) ?? [];
  if (commits.length === 0) return null;
  return (
    <ul class="earlier-commits">
      {commits.map(({ sequence, message, timeUnixMs }) => (
        <li key={sequence}>
          <ViewLink to={{ view: "changes", commit: `${sequence}` }}>
            {message || `Commit ${sequence}`}
          </ViewLink>
          <span class="caption">
            <Time unixMs={timeUnixMs} />
          </span>
        </li>
      ))}
    </ul>
  );
}

interface ProgressProps {
  readonly arrival: LatestRollout;
  readonly isReading: boolean;
}

function Progress({ arrival: { progress }, isReading }: ProgressProps) {
  if (progress === undefined) {
    return <p class="quiet">{isReading ? "…" : "rollout progress is unknown"}</p>;
  }
  const { done, acked, agents, offline } = progress;
  return (
    <p class={done ? (offline === 0 ? "good" : "warn") : "busy"}>
      <span class="sign" aria-hidden="true">
        {done && offline === 0 ? "●" : "◐"}
      </span>
      {done
        ? agents === 0
          ? "changed no host's policy"
          : offline === 0
            ? agents === 1
              ? "on the one affected host"
              : `on all ${formatNumber(agents)} affected hosts`
            : `on ${formatNumber(acked)} of ${formatCount(agents, "host")}; ${formatNumber(offline)} offline will get it on reconnect`
        : agents === 0
          ? "being rendered"
          : `on ${formatNumber(acked)} of ${formatCount(agents, "host")}`}
    </p>
  );
}

function IssueList({ answer }: { readonly answer: OverviewAnswer }) {
  const { needs, moreNeeds } = answer;
  if (needs.length === 0) return null;
  return (
    <section>
      <h2>Issues</h2>
      <ul class="needs">
        {needs.map(({ kind, title, tone, subject, link: to, caption, details, command }) => (
          <li key={`${kind} ${subject} ${caption}`}>
            <span class={`kind ${tone}`}>
              <span class="sign" aria-hidden="true">
                {tone === "bad" ? "▲" : tone === "warn" ? "△" : "◦"}
              </span>
              {title}
            </span>
            <span class="subject">
              {to === undefined ? (
                subject
              ) : (
                <ViewLink to={to} class="workload">
                  {subject}
                </ViewLink>
              )}
            </span>
            <span class="words">
              <Prose text={caption} />
              {details.length === 0 ? null : (
                <span class="details">
                  <Prose text={details.join("\n")} />
                </span>
              )}
            </span>
            <Command command={command} label={command} />
          </li>
        ))}
      </ul>
      {moreNeeds > 0 ? <p class="caption">and {formatNumber(moreNeeds)} more</p> : null}
    </section>
  );
}
