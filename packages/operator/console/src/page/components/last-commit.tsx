import { useQuery } from "../client.ts";
import { Time } from "./time.tsx";
import { ViewLink } from "./view-link.tsx";

/** A sentence that names and links the commit which last changed a ruleset. */
export function LastCommitNote({ name }: { readonly name: string }) {
  const { answer, problem } = useQuery("lastCommit", { name });
  if (problem !== undefined)
    return <span class="warn">Its last commit is unknown: {problem.message}</span>;
  if (answer === undefined) return <span class="quiet">Looking for its last commit …</span>;
  if (answer.kind === "cluster")
    return (
      <span class="last-commit">It comes from the Kubernetes cluster, so it has no commit.</span>
    );
  const { sequence, timeUnixMs } = answer;
  const link = (
    <ViewLink to={{ view: "changes", commit: `${sequence}` }}>commit {sequence}</ViewLink>
  );
  const [subject] = answer.message.split("\n");
  return (
    <span class="last-commit">
      Last changed in {link} by {answer.author}, <Time unixMs={timeUnixMs} />
      {subject ? `: ${subject}` : ""}
    </span>
  );
}
