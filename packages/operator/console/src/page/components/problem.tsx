import type { ComponentChildren } from "preact";
import type { Problem } from "../../shared/queries.ts";
import type { QueryState } from "../client.ts";
import { Prose } from "./prose.tsx";

const TITLES: Readonly<Record<Problem["kind"], string>> = {
  unavailable: "Unavailable",
  denied: "Permission denied",
  wrong: "Query failed",
  "too-large": "Result too large",
};

/** Shown in place of data that could not be loaded. */
export function ProblemNote({ problem }: { readonly problem: Problem }) {
  return (
    <div class={`note ${problem.kind === "denied" ? "" : "warn"}`} role="status">
      <strong>{TITLES[problem.kind]}</strong>
      <p>
        <Prose text={problem.message} />
      </p>
      {problem.hint === "" ? null : (
        <p class="quiet">
          <Prose text={problem.hint} />
        </p>
      )}
    </div>
  );
}

interface QueryResultProps<Answer> {
  readonly of: QueryState<Answer>;
  /** Name of the data, for the loading message. */
  readonly what: string;
  readonly children: (answer: Answer) => ComponentChildren;
}

/** Renders a query's answer, its error, or a loading indicator. */
export function QueryResult<Answer>({ of, what, children }: QueryResultProps<Answer>) {
  if (of.problem !== undefined) return <ProblemNote problem={of.problem} />;
  if (of.answer === undefined) return <Loading what={what} />;
  return <>{children(of.answer)}</>;
}

export function Loading({ what }: { readonly what: string }) {
  return (
    <p class="loading" role="status">
      Loading {what} …
    </p>
  );
}
