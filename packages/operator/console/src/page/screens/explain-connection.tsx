import type { AllowDraft, OpenPorts } from "@ringwall/client";
import type {
  ConnectionAnswer,
  EndAnswer,
  ExplainAnswer,
  ExplainQueries,
  GroupAnswer,
} from "../../shared/explain.ts";
import { useQuery } from "../client.ts";
import { ActionBadge, ModeBadge } from "../components/badges.tsx";
import { useCopy } from "../components/command.tsx";
import { LastCommitNote } from "../components/last-commit.tsx";
import { formatCount } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { Prose } from "../components/prose.tsx";
import { RuleLink, RulesetLink } from "../components/rule-link.tsx";
import { WorkloadLink } from "../components/view-link.tsx";

const VERDICTS: Readonly<Record<ExplainAnswer["verdict"], readonly [string, string, string]>> = {
  allowed: ["●", "good", "Yes, a rule allows it"],
  passes: ["◐", "warn", "It is not blocked, but no rule allows it"],
  masqueraded: ["◐", "warn", "It is not blocked, because it comes from its host's address"],
  uncertain: ["◐", "warn", "It should be denied, but it may pass"],
  "cut-off": ["■", "bad", "No, a quarantined host does not forward it"],
  partial: ["◐", "warn", "Only in part"],
  mixed: ["◐", "warn", "The answer differs between these connections"],
  unknown: ["?", "warn", "The answer is unknown"],
  denied: ["■", "bad", "No, it is denied"],
};

/** The verdict of one connection or many, and the draft that would allow the denied ones. */
export function Connection({ ask }: { readonly ask: ExplainQueries["connection"]["ask"] }) {
  const answered = useQuery("connection", ask);
  if (answered.problem?.kind === "wrong") {
    const { message, hint } = answered.problem;
    return (
      <div class="note warn question-problem" role="status">
        <strong>{message.charAt(0).toUpperCase() + message.slice(1)}</strong>
        {hint === "" ? null : (
          <p class="quiet">
            <Prose text={hint} />
          </p>
        )}
      </div>
    );
  }
  return (
    <QueryResult of={answered} what="rules">
      {(answer) => (
        <>
          {answer.open ? (
            <OpenList open={answer.open} notes={answer.notes} />
          ) : (
            <Verdict answer={answer} />
          )}
          {answer.verdict === "allowed" || answer.open ? null : <HowToAllow ask={ask} />}
        </>
      )}
    </QueryResult>
  );
}

/** The answer to a question without a port. */
function OpenList({
  open,
  notes,
}: {
  readonly open: OpenPorts;
  readonly notes: readonly string[];
}) {
  return (
    <div class="verdict-card" role="status">
      {open.rows.length === 0 ? null : (
        <table class="plain-table stacked">
          <thead>
            <tr>
              <th scope="col">Ports</th>
              <th scope="col">Between</th>
              <th scope="col">Allowed?</th>
              <th scope="col">Why</th>
            </tr>
          </thead>
          <tbody>
            {open.rows.map(({ verdict, ports, ends, why }) => (
              <tr key={`${verdict} ${ports} ${ends}`}>
                <th scope="row">{ports}</th>
                <td>{ends}</td>
                <td class={VERDICTS[verdict][1]}>{VERDICTS[verdict][2]}</td>
                <td>
                  <Prose text={why} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      <p>{`${open.rest.charAt(0).toUpperCase()}${open.rest.slice(1)}.`}</p>
      {open.gaps.map((gap) => (
        <p key={gap} class="warn">
          <Prose text={gap} />
        </p>
      ))}
      {notes.map((note) => (
        <p key={note} class="caption question-note">
          <Prose text={note} />
        </p>
      ))}
    </div>
  );
}

function Verdict({ answer }: { readonly answer: ExplainAnswer }) {
  const { isSingle, verdict, summary, groups, moreGroups, notes } = answer;
  const single = isSingle ? groups[0]?.example : undefined;
  const [sign, tone, caption] = VERDICTS[single?.verdict ?? verdict];
  const title = single
    ? headline(single)
    : verdict === "allowed"
      ? "Yes, the rules allow it"
      : undefined;
  return (
    <div class="verdict-card" role="status">
      <p class={`big ${tone}`}>
        <span class="sign" aria-hidden="true">
          {sign}
        </span>
        {title ?? caption}
      </p>
      {single ? null : <p class="tally">{summary}</p>}
      {notes.map((note) => (
        <p key={note} class="caption question-note">
          <Prose text={note} />
        </p>
      ))}
      {single ? (
        <Reasons answer={single} />
      ) : (
        groups.map((group, at) => (
          <Group key={`${at} ${group.title}`} group={group} isOpen={at === 0} />
        ))
      )}
      {moreGroups === 0 ? null : (
        <p class="caption">
          and {formatCount(moreGroups, "more group")}; narrow one end to see them
        </p>
      )}
    </div>
  );
}

function Group({ group, isOpen }: { readonly group: GroupAnswer; readonly isOpen: boolean }) {
  const { verdict, title, caption, example, problem } = group;
  return (
    <details class="verdict-group" open={isOpen}>
      <summary class={VERDICTS[verdict][1]}>{title}</summary>
      {caption === "" ? null : <p class="caption">{caption}</p>}
      {example === undefined ? <p>{problem}</p> : <Reasons answer={example} />}
    </details>
  );
}

function Reasons({ answer: { ends, notes } }: { readonly answer: ConnectionAnswer }) {
  return (
    <>
      {ends.length === 0 ? <p>No outbound rule applies to the source.</p> : null}
      {ends.map((end) => (
        <End key={end.direction} end={end} />
      ))}
      {notes.map((note) => (
        <p key={note} class="warn">
          <Prose text={note} />
        </p>
      ))}
    </>
  );
}

function HowToAllow({ ask }: { readonly ask: ExplainQueries["draft"]["ask"] }) {
  return (
    <QueryResult of={useQuery("draft", ask)} what="a draft">
      {(draft) => (draft === null ? null : <Draft draft={draft} />)}
    </QueryResult>
  );
}

function Draft({ draft }: { readonly draft: AllowDraft }) {
  const { obstacles, networkPolicies } = draft;
  const { yaml, summary, warnings } = networkPolicies ?? draft;
  const { feedback, copy } = useCopy(yaml);
  return (
    <section class="draft" aria-labelledby="draft-title">
      <h2 id="draft-title">How to allow</h2>
      {summary === "" ? null : <p>{summary}</p>}
      {[...obstacles, ...warnings].map((text) => (
        <p key={text} class="note warn">
          <Prose text={text} />
        </p>
      ))}
      {yaml === "" ? null : (
        <>
          <pre class="yaml">{yaml}</pre>
          <p>
            <button type="button" onClick={copy} aria-label="Copy YAML">
              <span role="status">{feedback || "Copy YAML"}</span>
            </button>{" "}
            <span class="caption">
              Save it, and review it with <code>ringwall apply -f FILE --dry-run</code>.
              {networkPolicies ? " Then apply it with kubectl." : ""}
            </span>
          </p>
        </>
      )}
    </section>
  );
}

/** Returns a headline that is more exact than the verdict's, if there is one. */
function headline({ verdict, deniedAt, ends, interfaces }: ConnectionAnswer): string | undefined {
  if (verdict === "allowed") {
    if (interfaces !== undefined) return `Yes, but only through ${interfaces.join(" or ")}`;
    const hasRule = ends.some(({ rules }) => rules.some(({ action }) => action === "allow"));
    return hasRule ? undefined : "Yes, no outbound rule denies it";
  }
  if (deniedAt === "") return undefined;
  if (verdict === "denied") return `No, it is denied at the ${deniedAt}`;
  return verdict === "passes"
    ? `It is not blocked, but the ${deniedAt}'s rules deny it`
    : undefined;
}

/** The rules that decided at one end of a connection. */
function End({ end }: { readonly end: EndAnswer }) {
  const { direction, workload, mode, rules, fallback, uncovered, nearest, closedBy, deciding } =
    end;
  const towards = direction === "inbound" ? "from" : "to";
  return (
    <div class={`end ${direction}`}>
      <p class="caption">
        {direction === "inbound" ? "Inbound to" : "Outbound from"} <WorkloadLink id={workload} />,
        in <ModeBadge name={mode} /> mode
      </p>
      {rules.map(({ name, title, action, tier, peers, entries, note, expires }) => (
        <p key={name}>
          <ActionBadge name={action} />{" "}
          <strong>
            <RuleLink name={name} title={title} />
          </strong>
          {tier === "" ? "" : ` (${tier} tier)`}: {towards} {peers} on {entries}
          {expires === undefined ? null : <span class="warn"> (until {expires})</span>}
          {note === "" ? null : <span class="warn"> ({note})</span>}
        </p>
      ))}
      {fallback === "" ? null : <p>{fallback}</p>}
      {closedBy.length === 0 ? null : (
        <p class="caption">
          Closed by{" "}
          {closedBy.map(({ name, policy }, at) => (
            <span key={name}>
              {at === 0 ? "" : ", "}
              <RulesetLink name={name} title={policy || name} />
            </span>
          ))}
        </p>
      )}
      {uncovered.length === 0 ? null : (
        <p class="warn">
          but not {towards} {uncovered.join(", ")}
        </p>
      )}
      <Nearest nearest={nearest} />
      {deciding === undefined ? null : (
        <div class="deciding">
          <pre class="yaml">{deciding.policy?.text ?? deciding.text}</pre>
          <p class="caption">
            Applies to {deciding.policy?.pods ?? <code>{deciding.scope}</code>}.{" "}
            <LastCommitNote key={deciding.ruleset} name={deciding.ruleset} />
          </p>
        </div>
      )}
    </div>
  );
}

function Nearest({ nearest }: Pick<EndAnswer, "nearest">) {
  if (nearest === undefined) return null;
  return (
    <div>
      <p>
        The closest rule is{" "}
        <strong>
          <RuleLink name={nearest.name} title={nearest.title} />
        </strong>
        , but
      </p>
      <ul class="misses">
        {nearest.misses.map((miss) => (
          <li key={miss}>{miss}</li>
        ))}
      </ul>
    </div>
  );
}
