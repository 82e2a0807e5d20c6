import { useState } from "preact/hooks";
import type { EffectSection } from "../../shared/changes.ts";
import { useQuery } from "../client.ts";
import { Command } from "../components/command.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { Loading } from "../components/problem.tsx";
import { Prose } from "../components/prose.tsx";
import { ExactTime } from "../components/time.tsx";

const TONES: Readonly<Record<EffectSection["kind"], string>> = {
  opens: "bad",
  closes: "warn",
  warning: "warn",
  plain: "",
};

/** Shows which connections a commit opened and closed. */
export function CommitEffect({ sequence }: { readonly sequence: number }) {
  return (
    <section class="effect">
      <h2>
        Opened and closed <Command command={`show ${sequence} --flows`} />
      </h2>
      <Effect sequence={sequence} />
    </section>
  );
}

function Effect({ sequence }: { readonly sequence: number }) {
  const [isRequested, setRequested] = useState(false);
  const { answer, problem } = useQuery("effect", { sequence, isRequested });
  if (problem !== undefined) {
    return (
      <div class="note warn" role="status">
        <strong>What this commit opened and closed could not be computed</strong>
        <p>{problem.message}</p>
        {problem.hint === "" ? null : (
          <p class="quiet">
            <Prose text={problem.hint} />
          </p>
        )}
      </div>
    );
  }
  if (answer === undefined || (answer.state === "on-request" && isRequested))
    return <Loading what="connections" />;
  const fleet = formatCount(answer.fleetSize, "workload");
  if (answer.state === "on-request") {
    return (
      <p>
        Not computed yet: for {fleet}, this takes a while.{" "}
        <button type="button" onClick={() => setRequested(true)}>
          Compute
        </button>
      </p>
    );
  }
  return (
    <>
      {answer.sections.map(({ kind, title, lines, more }) => (
        <div key={title} class="effect-section">
          <h3 class={lines.length === 0 && kind !== "warning" ? "" : TONES[kind]}>
            <Prose text={title} />
          </h3>
          <ul class="change-lines">
            {lines.map((line, at) => (
              <li key={at}>
                <Prose text={line} />
              </li>
            ))}
          </ul>
          {more === 0 ? null : (
            <p class="caption">
              and {formatNumber(more)} more <Command command={`show ${sequence} --all`} />
            </p>
          )}
        </div>
      ))}
      <p class="caption basis">
        Computed for the {fleet} registered at <ExactTime unixMs={answer.fleetUnixMs} />, with the
        rules and modes before and after this commit.
      </p>
    </>
  );
}
