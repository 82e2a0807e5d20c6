import type { ComponentChildren } from "preact";
import type { CommitRow, EventRow, VersionRow } from "../../shared/changes.ts";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { ExactTime } from "../components/time.tsx";
import { opensOnEnter, ViewLink } from "../components/view-link.tsx";
import { nextPosition } from "../grid-navigation.ts";
import type { TimelineRow } from "./change-timeline.ts";
import { LiveRollout } from "./rollout-status.tsx";

/** Rollout progress costs one lookup per commit, so only this many recent commits show it. */
const ROLLOUTS_SHOWN = 12;
const FOLDED_EVENTS_SHOWN = 200;

/** The table of commits, policy versions and host events. The arrow keys move between commits. */
export function ChangeTable({ rows }: { readonly rows: readonly TimelineRow[] }) {
  const commits = rows.flatMap((row) => (row.kind === "commit" ? row.commit : []));
  const followed = commits.slice(0, ROLLOUTS_SHOWN);
  return (
    <table class="list commits">
      <thead>
        <tr>
          <th scope="col" class="number">
            Commit
          </th>
          <th scope="col">Change</th>
          <th scope="col" class="wide">
            Author
          </th>
          <th scope="col" class="wide">
            Time
          </th>
          <th scope="col">Rollout</th>
        </tr>
      </thead>
      <tbody onKeyDown={moveFocus}>
        {rows.map((row) =>
          row.kind === "commit" ? (
            <CommitItem
              key={row.key}
              commit={row.commit}
              isFirst={row.commit === commits[0]}
              isFollowed={followed.includes(row.commit)}
            />
          ) : row.kind === "version" ? (
            <VersionItem key={row.key} version={row.version} />
          ) : (
            <EventsItem key={row.key} events={row.events} />
          ),
        )}
      </tbody>
    </table>
  );
}

function moveFocus(event: KeyboardEvent): void {
  const row = event.target instanceof Element ? event.target.closest("tr") : null;
  const rows = [...(row?.parentElement?.querySelectorAll<HTMLElement>(".commit-row") ?? [])];
  if (row === null || !rows.includes(row)) return;
  const next = nextPosition(event.key, [rows.indexOf(row), 0], [rows.length, 1]);
  const target = next === undefined ? undefined : rows[next[0]];
  if (target === undefined) return;
  event.preventDefault();
  target.focus();
}

interface CellsProps {
  readonly title: ComponentChildren;
  readonly author: string;
  readonly unixMs: number;
  readonly caption: ComponentChildren;
  readonly children?: ComponentChildren;
}

/** The three middle cells of a row. A narrow screen shows the author and time in the first. */
function Cells({ title, author, unixMs, caption, children }: CellsProps) {
  return (
    <>
      <th scope="row">
        <span class="message">{title}</span>
        <span class="caption">
          <span class="narrow">
            {author === "" ? "" : `${author}, `}
            <ExactTime unixMs={unixMs} />
          </span>
          {caption}
        </span>
        {children}
      </th>
      <td class="wide">{author}</td>
      <td class="wide">
        <ExactTime unixMs={unixMs} />
      </td>
    </>
  );
}

interface CommitItemProps {
  readonly commit: CommitRow;
  readonly isFirst: boolean;
  readonly isFollowed: boolean;
}

function CommitItem({ commit, isFirst, isFollowed }: CommitItemProps) {
  const { sequence, message, author, timeUnixMs, puts, deletes, weakens, override } = commit;
  const to = { view: "changes", commit: `${sequence}` } as const;
  const files = [
    ...(puts === 0 ? [] : [`${formatCount(puts, "file")} written`]),
    ...(deletes === 0 ? [] : [`${formatCount(deletes, "file")} removed`]),
    ...(weakens === 0 ? [] : [`${formatCount(weakens, "host")} no longer enforced`]),
  ];
  const caption = (
    <>
      {files.join(", ") || "no file changed"}
      {commit.isWaiting ? <strong class="warn"> · awaiting confirmation</strong> : null}
      {override === "" ? null : <strong class="warn"> · override: {override}</strong>}
    </>
  );
  return (
    <tr class="commit-row" tabIndex={isFirst ? 0 : -1} onKeyDown={opensOnEnter(to)}>
      <td class="number">
        <ViewLink to={to}>{sequence}</ViewLink>
      </td>
      <Cells
        title={message || "no message"}
        author={author}
        unixMs={timeUnixMs}
        caption={caption}
      />
      <td>
        {isFollowed ? <LiveRollout sequence={sequence} /> : <ViewLink to={to}>details</ViewLink>}
      </td>
    </tr>
  );
}

function VersionItem({ version: row }: { readonly version: VersionRow }) {
  const { version, timeUnixMs, sequence, isRemoval, changes, moreChanges } = row;
  const caption =
    sequence === 0 ? (
      "before the first commit"
    ) : (
      <>
        as of <ViewLink to={{ view: "changes", commit: `${sequence}` }}>commit {sequence}</ViewLink>
      </>
    );
  return (
    <tr class="version-row">
      <td />
      <Cells
        title={`${isRemoval ? "removed at " : ""}version ${version}`}
        author=""
        unixMs={timeUnixMs}
        caption={caption}
      >
        <ul class="change-lines">
          {changes.map((line, at) => (
            <li key={at}>{line}</li>
          ))}
        </ul>
        {moreChanges > 0 ? <span class="caption">and {formatNumber(moreChanges)} more</span> : null}
      </Cells>
      <td />
    </tr>
  );
}

function EventsItem({ events }: { readonly events: readonly [EventRow, ...EventRow[]] }) {
  const [{ target, action, verb, who, timeUnixMs }] = events;
  const isFolded = events.length > 1;
  const authors = new Set(events.map((event) => event.who));
  const shown = events.slice(0, FOLDED_EVENTS_SHOWN);
  return (
    <tr class="event-row">
      <td />
      <Cells
        title={
          isFolded ? `${action}, ${formatNumber(events.length)} times` : `${action}: ${target}`
        }
        author={authors.size === 1 ? who : formatCount(authors.size, "author")}
        unixMs={timeUnixMs}
        caption={verb}
      >
        {isFolded ? (
          <details>
            <summary class="caption">{target} and others</summary>
            <ul class="folded-events">
              {shown.map((event, at) => (
                <li key={at}>
                  <span class="target">{event.target}</span>{" "}
                  <span class="caption">
                    by {event.who}, <ExactTime unixMs={event.timeUnixMs} />
                  </span>
                </li>
              ))}
            </ul>
            {shown.length < events.length ? (
              <p class="caption">
                and {formatNumber(events.length - shown.length)} more; narrow the time range to see
                them
              </p>
            ) : null}
          </details>
        ) : null}
      </Cells>
      <td />
    </tr>
  );
}
