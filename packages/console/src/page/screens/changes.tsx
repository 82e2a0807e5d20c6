import { useState } from "preact/hooks";
import type { CommitRow, RolloutProgress } from "../../shared/changes.ts";
import { useQuery } from "../client.ts";
import { Command } from "../components/command.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { formatDuration, Time } from "../components/time.tsx";
import { opensOnEnter, ViewLink } from "../components/view-link.tsx";
import { nextPosition } from "../grid-navigation.ts";

const PAGE = 50;
/** Rollout progress costs one lookup per commit, so only this many recent commits show it. */
const ROLLOUTS_SHOWN = 12;

/** Lists commits and their rollout progress. */
export function ChangesScreen() {
  const [most, setMost] = useState(PAGE);
  const answered = useQuery("commits", { most });
  const press = (event: KeyboardEvent) => {
    const row = event.target instanceof Element ? event.target.closest("tr") : null;
    const rows = row?.parentElement?.children;
    if (!row || !rows) return;
    const next = nextPosition(event.key, [row.sectionRowIndex, 0], [rows.length, 1]);
    const target = next === undefined ? undefined : rows[next[0]];
    if (!(target instanceof HTMLElement)) return;
    event.preventDefault();
    target.focus();
  };
  return (
    <div class="screen changes">
      <div class="head">
        <h1>Changes</h1>
        <Command command="history" />
      </div>
      <QueryResult of={answered} what="commits">
        {({ commits, more }) =>
          commits.length === 0 ? (
            <p class="empty">No commits yet. Create one with: ringwall apply</p>
          ) : (
            <>
              <table class="list commits">
                <thead>
                  <tr>
                    <th scope="col" class="number">
                      Commit
                    </th>
                    <th scope="col">Message</th>
                    <th scope="col" class="wide">
                      Author
                    </th>
                    <th scope="col" class="wide">
                      Time
                    </th>
                    <th scope="col">Rollout</th>
                  </tr>
                </thead>
                <tbody onKeyDown={press}>
                  {commits.map((commit, at) => (
                    <Row
                      key={commit.id}
                      commit={commit}
                      isFirst={at === 0}
                      isFollowed={at < ROLLOUTS_SHOWN}
                    />
                  ))}
                </tbody>
              </table>
              {more ? (
                <button type="button" onClick={() => setMost(most + PAGE)}>
                  Show older commits
                </button>
              ) : null}
            </>
          )
        }
      </QueryResult>
    </div>
  );
}

interface RowProps {
  readonly commit: CommitRow;
  readonly isFirst: boolean;
  readonly isFollowed: boolean;
}

function Row({ commit, isFirst, isFollowed }: RowProps) {
  const { sequence, message, author, timeUnixMs, puts, deletes, weakens, isWaiting } = commit;
  const to = { view: "changes", commit: `${sequence}` } as const;
  const files = [
    ...(puts === 0 ? [] : [`${formatCount(puts, "file")} written`]),
    ...(deletes === 0 ? [] : [`${formatCount(deletes, "file")} removed`]),
    ...(weakens === 0 ? [] : [`${formatCount(weakens, "host")} no longer enforced`]),
  ];
  return (
    <tr tabIndex={isFirst ? 0 : -1} onKeyDown={opensOnEnter(to)}>
      <td class="number">
        <ViewLink to={to}>{sequence}</ViewLink>
      </td>
      <th scope="row">
        <span class="message">{message || "no message"}</span>
        <span class="caption">
          <span class="narrow">
            {author}, <Time unixMs={timeUnixMs} />.{" "}
          </span>
          {files.join(", ") || "no file changed"}
          {isWaiting ? <strong class="warn"> · awaiting confirmation</strong> : null}
        </span>
      </th>
      <td class="wide">{author}</td>
      <td class="wide">
        <Time unixMs={timeUnixMs} />
      </td>
      <td>
        {isFollowed ? <LiveRollout sequence={sequence} /> : <ViewLink to={to}>details</ViewLink>}
      </td>
    </tr>
  );
}

function LiveRollout({ sequence }: { readonly sequence: number }) {
  const { answer, problem } = useQuery("reached", { sequence });
  if (problem !== undefined) {
    return (
      <span class="quiet" title={problem.message}>
        unknown
      </span>
    );
  }
  return answer === undefined ? <span class="quiet">…</span> : <RolloutStatus reached={answer} />;
}

/** Shows a commit's rollout progress. */
export function RolloutStatus({ reached }: { readonly reached: RolloutProgress }) {
  switch (reached.state) {
    case "nobody":
      return <span class="quiet">changed no host's policy</span>;
    case "under-way":
      return (
        <span class="busy">
          <span class="sign" aria-hidden="true">
            ◐
          </span>
          {formatNumber(reached.acked)} of {formatCount(reached.hosts, "host")}
        </span>
      );
    case "online":
      return (
        <span class="good">
          <span class="sign" aria-hidden="true">
            ●
          </span>
          {formatNumber(reached.acked)} of {formatCount(reached.hosts, "host")}; the others are
          offline
        </span>
      );
    case "everywhere":
      return (
        <span class="good">
          <span class="sign" aria-hidden="true">
            ●
          </span>
          {formatCount(reached.hosts, "host")}
          {reached.tookMs === undefined ? "" : ` after ${formatDuration(reached.tookMs)}`}
        </span>
      );
  }
}
