import type { RolloutProgress } from "../../shared/changes.ts";
import { useQuery } from "../client.ts";
import { formatDuration } from "../components/time.tsx";

/** Only a commit that every affected host has is green. */
const STYLES: Readonly<Record<RolloutProgress["state"], { sign: string; tone: string }>> = {
  converged: { sign: "●", tone: "good" },
  "under-way": { sign: "◐", tone: "busy" },
  offline: { sign: "▲", tone: "warn" },
  held: { sign: "■", tone: "bad" },
  unknown: { sign: "?", tone: "warn" },
  nobody: { sign: "", tone: "quiet" },
};

/** Shows a commit's rollout progress. */
export function RolloutStatus({ reached }: { readonly reached: RolloutProgress }) {
  const { sign, tone } = STYLES[reached.state];
  return (
    <span class={`rollout ${tone}`}>
      {sign === "" ? null : (
        <span class="sign" aria-hidden="true">
          {sign}
        </span>
      )}
      {reached.text}
      {reached.tookMs === undefined ? "" : ` after ${formatDuration(reached.tookMs)}`}
    </span>
  );
}

/** Fetches and shows a commit's rollout progress. */
export function LiveRollout({ sequence }: { readonly sequence: number }) {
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
