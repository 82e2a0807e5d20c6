import type { CommitAnswer, Hop } from "../../shared/changes.ts";
import { useAnswer } from "../client.ts";
import { Command } from "../parts/command.tsx";
import { grouped } from "../parts/numbers.ts";
import { PlaceLink, WorkloadLink } from "../parts/place-link.tsx";
import { Show } from "../parts/problem.tsx";
import { State } from "../parts/signs.tsx";
import { spanText, Time } from "../parts/time.tsx";
import { Arrived } from "./changes.tsx";

const HOP_UNITS: Readonly<Record<Hop["name"], string>> = {
  stored: "",
  rendered: "partitions",
  versioned: "partitions",
  acknowledged: "hosts",
};

/** Shows one commit's diff and its rollout to the hosts. */
export function CommitScreen({ sequence }: { readonly sequence: number }) {
  const answered = useAnswer("commit", { sequence });
  return (
    <div class="screen commit">
      <p class="path">
        <PlaceLink to={{ view: "changes" }}>Changes</PlaceLink> /
      </p>
      <div class="head">
        <h1>Commit {sequence}</h1>
        <Command command={`trace ${sequence}`} />
      </div>
      <Show of={answered} what={`commit ${sequence}`}>
        {(answer) => <Commit answer={answer} />}
      </Show>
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
        {commit.revision === "" ? "" : `, from Git ${commit.revision.slice(0, 12)}`}
      </p>
      <section>
        <h2>
          Rollout <Arrived reached={reached} />
        </h2>
        <ol class="hops">
          {hops.map((hop) => (
            <HopStep key={hop.name} hop={hop} />
          ))}
        </ol>
        {missing.length === 0 ? null : (
          <>
            <h3>
              Missing: {grouped(missing.length + moreMissing)} of {grouped(hosts)}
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
                      <State name={state} />
                    </td>
                    <td>{why}</td>
                  </tr>
                ))}
              </tbody>
            </table>
            {moreMissing > 0 ? <p class="caption">and {grouped(moreMissing)} more</p> : null}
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
        {moreFiles > 0 ? <p class="caption">and {grouped(moreFiles)} more files</p> : null}
      </section>
    </>
  );
}

function HopStep({ hop: { name, done, of, lastMs } }: { readonly hop: Hop }) {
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
            : `${grouped(done)} of ${grouped(of)} ${HOP_UNITS[name]}`}
        {lastMs === undefined || name === "stored" || of === 0 ? "" : `, after ${spanText(lastMs)}`}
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
