/** Symbol, colour and description of each state. Colour is never the only indicator. */
const STATES: Readonly<Record<string, { sign: string; tone: string; means: string }>> = {
  SYNCED: { sign: "●", tone: "good", means: "runs the latest policy" },
  STOPPED: {
    sign: "◌",
    tone: "quiet",
    means: "no container runs; its policy is ready for the next",
  },
  PENDING: { sign: "◐", tone: "busy", means: "a newer policy is being delivered" },
  DEGRADED: { sign: "▲", tone: "bad", means: "its policy may not be in force" },
  HELD: { sign: "■", tone: "bad", means: "runs a commit unknown to the control plane" },
  UNKNOWN: { sign: "?", tone: "warn", means: "not in the registry" },
  REMOVED: { sign: "×", tone: "quiet", means: "removed; its agent keeps its last policy" },
  OFFLINE: { sign: "○", tone: "quiet", means: "not connected; keeps its last policy" },
};

const MODES: Readonly<Record<string, { sign: string; means: string }>> = {
  enforced: { sign: "■", means: "denies traffic that no rule allows" },
  unfiltered: { sign: "▲", means: "set to enforced, but its rules may not be in force" },
  "not enforcing": { sign: "▲", means: "set to enforced, but its agent only writes a file" },
  simulation: { sign: "◪", means: "counts traffic that would be denied, but allows it" },
  visibility: { sign: "□", means: "allows and counts all traffic" },
};

/** Returns a short description of an agent state. */
export function stateMeaning(state: string): string {
  return STATES[state]?.means ?? "";
}

interface BadgeProps {
  /** Empty or undefined if unknown. */
  readonly name: string | undefined;
  /** True while the value is still loading. */
  readonly isReading?: boolean;
}

function Unknown({ isReading }: { readonly isReading: boolean }) {
  return <span class="quiet">{isReading ? "…" : "unknown"}</span>;
}

/** State of a workload's agent. */
export function StateBadge({ name = "", isReading = false }: BadgeProps) {
  if (name === "") return <Unknown isReading={isReading} />;
  const { sign, tone, means } = STATES[name] ?? { sign: "?", tone: "warn", means: "" };
  return (
    <span class={`state ${tone}`} title={means}>
      <span class="sign" aria-hidden="true">
        {sign}
      </span>
      {name}
    </span>
  );
}

/** Mode of a workload. */
export function ModeBadge({ name = "", isReading = false }: BadgeProps) {
  if (name === "") return <Unknown isReading={isReading} />;
  const { sign, means } = MODES[name] ?? { sign: "?", means: "" };
  return (
    <span class={`mode ${name.replace(" ", "-")}`} title={means}>
      <span class="sign" aria-hidden="true">
        {sign}
      </span>
      {name}
    </span>
  );
}

const ACTIONS: Readonly<Record<string, { sign: string; tone: string; means: string }>> = {
  allow: { sign: "●", tone: "good", means: "allows matching connections" },
  deny: { sign: "■", tone: "bad", means: "denies matching connections" },
  pass: { sign: "↓", tone: "warn", means: "leaves matching connections to the next tier" },
};

/** Action of a rule. */
export function ActionBadge({ name }: { readonly name: string }) {
  const { sign, tone, means } = ACTIONS[name] ?? { sign: "?", tone: "warn", means: "" };
  return (
    <span class={`state action ${tone}`} title={means}>
      <span class="sign" aria-hidden="true">
        {sign}
      </span>
      {name}
    </span>
  );
}
