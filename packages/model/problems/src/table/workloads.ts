/** The problems of hosts, their agents and their guests. */
import { hasNeverEnforced } from "@ringwall/analysis";
import { count } from "@ringwall/basics";
import {
  Absence,
  AgentState,
  isPodWithoutAddress,
  type NotEnforcingCause,
  StatusReason,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { AgentFacts, Facts } from "../facts.ts";
import { type Finding, type ProblemType, single } from "../problem-type.ts";

/** The states that are always a problem. */
export const FAULTY_STATES: readonly AgentState[] = [
  AgentState.DEGRADED,
  AgentState.HELD,
  AgentState.UNKNOWN,
];

/** What each cause means for one workload. */
export const NOT_ENFORCING_REASONS: Readonly<Record<NotEnforcingCause, string>> = {
  "file-backend": "the agent only writes its rules to a file, so nothing is blocked",
  example: "the example's agents only write their rules to files",
};

/** How to make an agent with the file backend enforce. */
export const NOT_ENFORCING_FIX = "restart it with --backend nftables";

/** A workload that may allow what its policy denies. */
const UNSAFE = { severity: "critical", about: "workload" } as const;

const START_AGENT = "start its agent, or deregister a retired host";
const MAY_ALLOW = "may still allow what a commit has closed";

/** The reasons for DEGRADED that have a row of their own. */
const OWN_ROWS: ReadonlySet<StatusReason> = new Set([
  StatusReason.DUPLICATE,
  StatusReason.AGENT_TOO_OLD,
  StatusReason.NOT_ENFORCED,
]);

export const WORKLOAD_PROBLEMS = {
  "frozen-leases": {
    title: "Leases frozen",
    topic: "leases",
    severity: "critical",
    find: ({ freezes = [] }) => {
      if (freezes.length === 0) return [];
      const silent = count(Math.max(...freezes.map(({ held }) => held)), "workload");
      return single(`still allowing ${silent} whose heartbeats stopped at once`);
    },
    remedy:
      "`ringwall leases show` lists them; if they are gone, run `ringwall leases lift --reason TEXT`",
    command: "leases show",
    alert: "mass-expiry",
    // The count grows during the first seconds, and an alert is not sent again for a new text.
    summarize: () =>
      "too many workloads stopped sending heartbeats, and their expiry is frozen; see ringwall leases show",
  },
  behind: {
    ...UNSAFE,
    title: "Offline and behind",
    topic: "offline",
    find: behindFindings,
    remedy: START_AGENT,
    alert: "host-offline",
  },
  silent: {
    ...UNSAFE,
    title: "Enforced host offline",
    topic: "offline",
    find: (facts) => missingAgents(facts, true),
    remedy: `nothing checks its rules meanwhile; ${START_AGENT}`,
    alert: "host-offline",
  },
  offline: {
    title: "Host offline",
    topic: "offline",
    severity: "warning",
    about: "workload",
    find: (facts) => missingAgents(facts, false),
    remedy: `it gets no change or quarantine meanwhile; ${START_AGENT}`,
    alert: "host-offline",
  },
  "no-agent": {
    ...UNSAFE,
    title: "No agent",
    topic: "no agent",
    find: (facts) =>
      enforcedAndBehind(facts)
        // A host that has a key is expected to connect, and counts as offline.
        .filter(({ status, record }) => lacksAgent(status, record) && !missesAgent(status))
        .map(({ status }) => ({
          subject: status.workload,
          text: "enforced, but no agent has installed its policy",
        })),
    remedy: "join an agent there, or name its host with `ringwall workload admit ID --host HOST`",
  },
  copied: {
    ...UNSAFE,
    title: "Copied host",
    topic: "copied",
    find: (facts) =>
      degraded(facts, StatusReason.DUPLICATE, (cause) => `refusing a second agent at ${cause}`),
    remedy: "stop the agent on the cloned host, or join it under its own id",
    alert: "duplicate-identity",
  },
  "old-agent": {
    ...UNSAFE,
    title: "Policy not supported",
    topic: "frozen",
    find: (facts) =>
      degraded(facts, StatusReason.AGENT_TOO_OLD, () => "agent does not support its policy"),
    remedy: "upgrade the agent; it gets no updates until then",
    alert: "host-degraded",
  },
  unfiltered: {
    ...UNSAFE,
    title: "Guest not filtered",
    topic: "unfiltered",
    find: (facts) => degraded(facts, StatusReason.NOT_ENFORCED, (cause) => cause),
    remedy: "fix that cause, or deregister a guest that is gone",
    alert: "host-degraded",
    runbook: "RingwallGuestsUnfiltered",
  },
  degraded: {
    ...UNSAFE,
    title: "DEGRADED",
    topic: "DEGRADED",
    find: (facts) =>
      inState(facts, AgentState.DEGRADED)
        .filter(({ reason }) => !OWN_ROWS.has(reason))
        .map((agent) => agentFinding(agent)),
    remedy: "fix that cause; the runbook explains each under RingwallHostDegraded",
    alert: "host-degraded",
  },
  delayed: {
    ...UNSAFE,
    title: "Policy not delivered",
    topic: "PENDING",
    find: ({ delayed = [] }) => delayed.map(({ id, detail }) => ({ subject: id, text: detail })),
    remedy: `it ${MAY_ALLOW}; if this lasts, fix that cause`,
  },
  "not-enforcing": {
    ...UNSAFE,
    title: "Not enforcing",
    topic: "not enforcing",
    find: (facts) => fileBackends(facts, true),
    remedy: NOT_ENFORCING_FIX,
    alert: "host-degraded",
    runbook: "RingwallHostsNotEnforcing",
  },
  "file-backend": {
    title: "Cannot enforce",
    topic: "not enforcing",
    severity: "warning",
    about: "workload",
    find: (facts) => fileBackends(facts, false),
    remedy: NOT_ENFORCING_FIX,
    runbook: "RingwallHostsNotEnforcing",
  },
  "agent-held": {
    ...UNSAFE,
    title: "HELD",
    topic: "HELD",
    find: (facts) => inState(facts, AgentState.HELD).map((agent) => agentFinding(agent)),
    remedy:
      "after a restore, run `ringwall accept-state --expect-commits N`; on a host from another control plane, remove the state directory",
    // After a restore of the whole store, only the agents know that commits are missing.
    alert: "held",
    summarize: (agents) => `agents whose policy is newer than the store: ${agents}`,
    runbook: "RingwallAgentsHeld",
    followsHold: true,
  },
  unknown: {
    ...UNSAFE,
    title: "UNKNOWN",
    topic: "UNKNOWN",
    find: (facts) => inState(facts, AgentState.UNKNOWN).map((agent) => agentFinding(agent)),
    remedy: "admit it with the command that `ringwall get workloads` prints, or stop its agent",
    runbook: "RingwallAgentsUnknown",
  },
  "unsupported-agent": {
    title: "Unsupported agent",
    topic: "unsupported",
    severity: "warning",
    about: "workload",
    find: ({ unsupportedAgents = [] }) =>
      unsupportedAgents.map(({ id, release }) => ({
        subject: id,
        text: `agent ${release} is no longer supported`,
      })),
    remedy: "upgrade the agent; it keeps its rules until then",
    runbook: "A release is not supported",
  },
  kept: {
    title: "Mode mismatch",
    topic: "modes",
    severity: "warning",
    about: "workload",
    find: ({ kept = [] }) =>
      kept.map(({ id, keptThough }) => ({
        subject: id,
        text: `enforced, although ${keptThough}`,
        remedy: setMode(id),
      })),
    remedy: setMode("ID"),
  },
} as const satisfies Record<string, ProblemType>;

/** True if a workload is offline and has not acknowledged its latest policy. */
export function isOfflineAndBehind(status: WorkloadStatus): boolean {
  const { state, headVersion, ackedVersion, host, ackedDigest, inputs } = status;
  // A guest's version stays when a wide set changes. Its digest is then unknown.
  const lacksWideSets = host !== "" && inputs?.wideSets !== undefined && ackedDigest.length === 0;
  const isBehind = ackedVersion !== headVersion || lacksWideSets;
  return state === AgentState.OFFLINE && headVersion > 0n && isBehind;
}

function setMode(id: string): string {
  return `run \`ringwall mode ${id} visibility\` or \`… enforced\``;
}

function inState({ agents = [] }: Facts, wanted: AgentState): AgentFacts[] {
  return agents.filter(({ state }) => state === wanted);
}

function agentFinding({ workload, host, state, detail }: AgentFacts, text = detail): Finding {
  const isDegradedGuest = Boolean(host) && state === AgentState.DEGRADED;
  return { subject: workload, text, ...(isDegradedGuest && { component: "degraded guests" }) };
}

function degraded(
  facts: Facts,
  wanted: StatusReason,
  describe: (cause: string) => string,
): Finding[] {
  return inState(facts, AgentState.DEGRADED).flatMap((agent) => {
    const { reason, cause } = agent;
    if (reason !== wanted) return [];
    return agentFinding(agent, cause === undefined ? agent.detail : describe(cause));
  });
}

function fileBackends(facts: Facts, areEnforced: boolean): Finding[] {
  return (facts.fileBackends ?? [])
    .filter(({ isEnforced }) => isEnforced === areEnforced)
    .map(({ id }) => ({ subject: id, text: NOT_ENFORCING_REASONS["file-backend"] }));
}

/** Leaves out the hosts that are also behind, which have a row of their own. */
function missingAgents(facts: Facts, areEnforced: boolean): Finding[] {
  const behind = new Set(behindFindings(facts).map(({ subject }) => subject));
  return (facts.missingAgents ?? [])
    .filter(({ id, isEnforced }) => isEnforced === areEnforced && !behind.has(id))
    .map(({ id, detail }) => ({ subject: id, text: detail }));
}

interface Behind {
  readonly status: WorkloadStatus;
  readonly record: WorkloadRecord | undefined;
}

/** The registry tells which are enforced: a gateway knows the mode only of a policy that it has loaded. */
function enforcedAndBehind({ behind = [], records }: Facts): Behind[] {
  return behind
    .map((status) => ({ status, record: records?.get(status.workload) }))
    .filter(
      ({ record }) =>
        records === undefined || (record?.enforced === true && !isPodWithoutAddress(record)),
    );
}

function missesAgent({ absence }: WorkloadStatus): boolean {
  return absence === Absence.MAY_BE_ENFORCED || absence === Absence.NOT_ENFORCED;
}

function lacksAgent(status: WorkloadStatus, record: WorkloadRecord | undefined): boolean {
  return record !== undefined && status.host === "" && hasNeverEnforced(record, status);
}

/** Returns one finding for each host. A guest counts for its host. */
function behindFindings(facts: Facts): Finding[] {
  const texts = new Map<string, string>();
  for (const { status, record } of enforcedAndBehind(facts)) {
    const { workload, host } = status;
    if (lacksAgent(status, record) || (host !== "" && texts.has(host))) continue;
    texts.set(host || workload, behindText(status, record));
  }
  return [...texts].map(([subject, text]) => ({ subject, text }));
}

function behindText({ host, session }: WorkloadStatus, record: WorkloadRecord | undefined): string {
  if (record === undefined) return "offline and behind; its mode is unknown";
  if (host !== "") return `offline, and its enforced guests ${MAY_ALLOW}`;
  // A gateway that has restarted does not know what an offline agent has acknowledged.
  if (session === 0n) return "enforced and offline; the policy that it runs is unknown";
  return `enforced, offline and behind, so it ${MAY_ALLOW}`;
}
