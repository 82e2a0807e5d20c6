import type { CommitAnswer, FirstOf, RolloutAnswer, RolloutStage } from "../../shared/changes.ts";
import { useQuery } from "../client.ts";
import { Command } from "../components/command.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { ExactTime, formatDuration } from "../components/time.tsx";
import { ViewLink, WorkloadLink } from "../components/view-link.tsx";
import { CommitEffect } from "./commit-effect.tsx";
import { RolloutStatus } from "./rollout-status.tsx";

/** Shows what one commit opened and closed, its hosts, its diff and the stages of its rollout. */
export function CommitScreen({ name }: { readonly name: string }) {
  const answered = useQuery("commit", { name });
  return (
    <div class="screen commit">
      <p class="path">
        <ViewLink to={{ view: "changes" }}>Changes</ViewLink> /
      </p>
      <div class="head">
        <h1>Commit {answered.answer?.commit.sequence ?? name}</h1>
      </div>
      <QueryResult of={answered} what={`commit ${name}`}>
        {(answer) => <Commit answer={answer} />}
      </QueryResult>
    </div>
  );
}

function Commit({ answer: { commit, files, moreFiles } }: { readonly answer: CommitAnswer }) {
  const { sequence } = commit;
  const rollout = useQuery("rollout", { sequence });
  const current = rollout.problem === undefined ? rollout.answer : undefined;
  return (
    <>
      <p class="message">{commit.message || "no message"}</p>
      <p class="caption">
        by {commit.author}, <ExactTime unixMs={commit.timeUnixMs} />
        {commit.revision === "" ? "" : `, from Git ${commit.revision}`}
        {commit.isWaiting ? <strong class="warn"> · awaiting confirmation</strong> : null}
        {commit.override === "" ? null : (
          <strong class="warn"> · override: {commit.override}</strong>
        )}
      </p>
      <CommitEffect sequence={sequence} />
      <section class="commit-hosts">
        <h2>
          Hosts {current && <RolloutStatus reached={current.reached} />}
          <Command command={`trace ${sequence}`} />
        </h2>
        <QueryResult of={rollout} what="hosts">
          {(answer) => <Hosts answer={answer} />}
        </QueryResult>
      </section>
      <section>
        <h2>
          Changed files <Command command={`show ${commit.sequence}`} />
        </h2>
        {files.length === 0 ? <p class="empty">No file changed.</p> : null}
        {files.map(({ path, owner, change, diff }) => (
          <details key={path} open={files.length <= 4}>
            <summary>
              <span class={`change ${change}`}>{change}</span> {path}{" "}
              <span class="caption owner">owner: {owner}</span>
            </summary>
            <Diff lines={diff} />
          </details>
        ))}
        {moreFiles > 0 ? <p class="caption">and {formatCount(moreFiles, "more file")}</p> : null}
      </section>
      {current && (
        <section>
          <h2>Stages</h2>
          <ol class="hops">
            {current.hops.map((hop) => (
              <StageItem key={hop.name} hop={hop} />
            ))}
          </ol>
        </section>
      )}
    </>
  );
}

function Hosts({ answer }: { readonly answer: RolloutAnswer }) {
  const { reached, missing, acked, removed, doubt } = answer;
  return (
    <>
      {doubt === "" ? null : <p class="note warn">Note: {doubt}.</p>}
      {missing.total === 0 ? null : (
        <div class="missing">
          <h3>Without this commit: {formatNumber(missing.total)}</h3>
          {reached.state === "offline" ? (
            <p class="caption">
              Until it reconnects, an offline host keeps its last policy, including what this commit
              closed.
            </p>
          ) : null}
          <table class="plain-table">
            <thead>
              <tr>
                <th scope="col">Host</th>
                <th scope="col">Reason</th>
              </tr>
            </thead>
            <tbody>
              {missing.items.map(({ workload, reason, detail }) => (
                <tr key={workload}>
                  <th scope="row">
                    <WorkloadLink id={workload} />
                  </th>
                  <td>
                    <span class="warn">{reason}</span>
                    {detail === "" ? "" : ` (${detail})`}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
          <Rest of={missing} />
        </div>
      )}
      <HostNames title="Acknowledged" hosts={acked} isLinked={true} />
      <HostNames title="Removed since" hosts={removed} isLinked={false} />
    </>
  );
}

interface HostNamesProps {
  readonly title: string;
  readonly hosts: FirstOf<string>;
  readonly isLinked: boolean;
}

function HostNames({ title, hosts, isLinked }: HostNamesProps) {
  if (hosts.total === 0) return null;
  return (
    <div>
      <h3>
        {title}: {formatNumber(hosts.total)}
      </h3>
      <ul class="host-names">
        {hosts.items.map((id) => (
          <li key={id}>{isLinked ? <WorkloadLink id={id} /> : id}</li>
        ))}
      </ul>
      <Rest of={hosts} />
    </div>
  );
}

function Rest({ of: { items, total } }: { readonly of: FirstOf<unknown> }) {
  if (total <= items.length) return null;
  return <p class="caption">and {formatNumber(total - items.length)} more</p>;
}

function describeStage({ name, done, of, lastMs }: RolloutStage): string {
  if (name === "stored") return "";
  if (of === 0) return "no hosts affected";
  const hosts =
    name === "acknowledged" ? [`${formatNumber(done)} of ${formatNumber(of)} hosts`] : [];
  const time = lastMs === undefined ? [] : [`after ${formatDuration(lastMs)}`];
  return [...hosts, ...time].join(", ");
}

function StageItem({ hop }: { readonly hop: RolloutStage }) {
  const { name, done, of } = hop;
  const isDone = done >= of;
  return (
    <li class={isDone ? "done" : "open"}>
      <span class={isDone ? "good sign" : "busy sign"} aria-hidden="true">
        {isDone ? "●" : "◐"}
      </span>
      <strong>{name}</strong>
      <span class="caption">{describeStage(hop)}</span>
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
