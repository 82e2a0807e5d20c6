import type { CommitAnswer, RolloutStage } from "../../shared/changes.ts";
import { useQuery } from "../client.ts";
import { StateBadge } from "../components/badges.tsx";
import { Command } from "../components/command.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { formatDuration, Time } from "../components/time.tsx";
import { ViewLink, WorkloadLink } from "../components/view-link.tsx";
import { RolloutStatus } from "./changes.tsx";

const STAGE_UNITS: Readonly<Record<RolloutStage["name"], string>> = {
  stored: "",
  rendered: "partitions",
  versioned: "partitions",
  acknowledged: "hosts",
};

/** Shows one commit's diff and its rollout to the hosts. */
export function CommitScreen({ sequence }: { readonly sequence: number }) {
  const answered = useQuery("commit", { sequence });
  return (
    <div class="screen commit">
      <p class="path">
        <ViewLink to={{ view: "changes" }}>Changes</ViewLink> /
      </p>
      <div class="head">
        <h1>Commit {sequence}</h1>
        <Command command={`trace ${sequence}`} />
      </div>
      <QueryResult of={answered} what={`commit ${sequence}`}>
        {(answer) => <Commit answer={answer} />}
      </QueryResult>
    </div>
  );
}

function Commit({ answer }: { readonly answer: CommitAnswer }) {
  const { commit, hops, reached, hosts, missing, moreMissing, files, moreFiles } = answer;
  return (
    <>
      <p class="message">{commit.message || "no message"}</p>
      <p class="caption">
        by {commit.author}, <Time unixMs={commit.timeUnixMs} />
        {commit.revision === "" ? "" : `, from Git ${commit.revision}`}
      </p>
      <section>
        <h2>
          Rollout <RolloutStatus reached={reached} />
        </h2>
        <ol class="hops">
          {hops.map((hop) => (
            <StageItem key={hop.name} hop={hop} />
          ))}
        </ol>
        {missing.length === 0 ? null : (
          <>
            <h3>
              Missing: {formatNumber(missing.length + moreMissing)} of {formatNumber(hosts)}
            </h3>
            <table class="plain-table">
              <thead>
                <tr>
                  <th scope="col">Host</th>
                  <th scope="col">State</th>
                  <th scope="col">Reason</th>
                </tr>
              </thead>
              <tbody>
                {missing.map(({ id, state, why }) => (
                  <tr key={id}>
                    <th scope="row">
                      <WorkloadLink id={id} />
                    </th>
                    <td>
                      <StateBadge name={state} />
                    </td>
                    <td>{why}</td>
                  </tr>
                ))}
              </tbody>
            </table>
            {moreMissing > 0 ? <p class="caption">and {formatNumber(moreMissing)} more</p> : null}
          </>
        )}
      </section>
      <section>
        <h2>
          Changed files <Command command={`show ${commit.sequence}`} />
        </h2>
        {files.length === 0 ? <p class="empty">No file changed.</p> : null}
        {files.map(({ path, change, diff }) => (
          <details key={path} open={files.length <= 4}>
            <summary>
              <span class={`change ${change}`}>{change}</span> {path}
            </summary>
            <Diff lines={diff} />
          </details>
        ))}
        {moreFiles > 0 ? <p class="caption">and {formatCount(moreFiles, "more file")}</p> : null}
      </section>
    </>
  );
}

function StageItem({ hop: { name, done, of, lastMs } }: { readonly hop: RolloutStage }) {
  const isDone = done >= of;
  return (
    <li class={isDone ? "done" : "open"}>
      <span class={isDone ? "good sign" : "busy sign"} aria-hidden="true">
        {isDone ? "●" : "◐"}
      </span>
      <strong>{name}</strong>
      <span class="caption">
        {name === "stored"
          ? ""
          : of === 0
            ? "no hosts affected"
            : `${formatNumber(done)} of ${formatNumber(of)} ${STAGE_UNITS[name]}`}
        {lastMs === undefined || name === "stored" || of === 0
          ? ""
          : `, after ${formatDuration(lastMs)}`}
      </span>
    </li>
  );
}

const LINE_KINDS: Readonly<Record<string, string>> = { "+": "added", "-": "removed" };

function Diff({ lines }: { readonly lines: readonly string[] }) {
  return (
    <pre class="diff">
      {lines.map((line, at) => (
        // Lines have no identity other than their index.
        <span key={at} class={LINE_KINDS[line.charAt(0)]}>
          {line}
          {"\n"}
        </span>
      ))}
    </pre>
  );
}
