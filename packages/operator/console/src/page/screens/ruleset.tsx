import type { RulesetAnswer } from "../../shared/rulesets.ts";
import { useQuery } from "../client.ts";
import { ModeBadge } from "../components/badges.tsx";
import { Command, shellQuote } from "../components/command.tsx";
import { LastCommitNote } from "../components/last-commit.tsx";
import { formatCount } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { ViewLink, WorkloadLink } from "../components/view-link.tsx";
import { viewState } from "../view-state.ts";
import { ruleCounts } from "./rulesets.tsx";

/** One ruleset: its text, the workloads in its scope, and its last commit. */
export function RulesetScreen({ name }: { readonly name: string }) {
  const { rule = "" } = viewState.value;
  const answered = useQuery("ruleset", { name, rule });
  return (
    <div class="screen ruleset">
      <p class="path">
        <ViewLink to={{ view: "rules" }}>Rules</ViewLink>
      </p>
      <div class="head">
        <h1>{name}</h1>
        <Command command={`get rulesets ${shellQuote(name)}`} />
      </div>
      <QueryResult of={answered} what="the ruleset">
        {(answer) => (
          <>
            <Facts answer={answer} />
            <div class="ruleset-parts">
              <div>
                {rule === "" ? null : <AskedRule name={rule} text={answer.ruleText} />}
                <Source name={name} />
              </div>
              <Members answer={answer} />
            </div>
          </>
        )}
      </QueryResult>
    </div>
  );
}

function Facts({ answer }: { readonly answer: RulesetAnswer }) {
  const { name, description, tier, isEnabled, quarantined } = answer;
  return (
    <div class="ruleset-facts">
      {description === "" ? null : <p>{description}</p>}
      <p class="quiet">
        In the {tier} tier, with {ruleCounts(answer) || "no rules"}. <LastCommitNote name={name} />
      </p>
      {isEnabled ? null : <p class="note warn">This ruleset is disabled, so it has no effect.</p>}
      {answer.deadlines.length === 0 ? null : (
        <p class="note warn">Rules with a deadline: {answer.deadlines.join(", ")}</p>
      )}
      {quarantined === "" ? null : (
        <p class="note warn">
          This ruleset is part of the quarantine of <WorkloadLink id={quarantined} />. Do not edit
          it. To lift the quarantine, run <code>ringwall quarantine {quarantined} --release</code>.
        </p>
      )}
    </div>
  );
}

function AskedRule({ name, text }: { readonly name: string; readonly text: string | undefined }) {
  if (text === undefined) return <p class="note warn">This ruleset has no rule {name} now.</p>;
  return (
    <section class="asked-rule">
      <h2>Rule {name}</h2>
      <pre class="yaml">{text}</pre>
    </section>
  );
}

function Source({ name }: { readonly name: string }) {
  const answered = useQuery("rulesetSource", { name });
  return (
    <section class="ruleset-source">
      <h2>Current text</h2>
      <QueryResult of={answered} what="the text">
        {({ text, path, owner }) => (
          <>
            <p class="caption">
              {path ?? "Ringwall's translation. To change it, edit the policy in the cluster."}
              {owner === undefined ? null : <span class="owner">, owner: {owner}</span>}
            </p>
            <pre class="yaml">{text}</pre>
          </>
        )}
      </QueryResult>
    </section>
  );
}

function Members({ answer: { scope, members, workloads } }: { readonly answer: RulesetAnswer }) {
  return (
    <section class="ruleset-members">
      <h2>{formatCount(workloads, "workload")} in its scope</h2>
      <p class="caption">
        <code>{scope}</code>
      </p>
      <ul>
        {members.map(({ id, mode }) => (
          <li key={id}>
            <WorkloadLink id={id} /> <ModeBadge name={mode} />
          </li>
        ))}
      </ul>
      {workloads > members.length ? (
        <p>
          <ViewLink to={{ view: "workloads", filter: scope === "*" ? "" : scope }}>
            Show all
          </ViewLink>
        </p>
      ) : null}
    </section>
  );
}
