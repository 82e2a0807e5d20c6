/** The problems of quarantines and of other documents. */
import {
  AgentState,
  enforcesLatestPolicy,
  notEnforcingCause,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { ProblemType } from "../problem-type.ts";
import { NOT_ENFORCING_REASONS } from "./workloads.ts";

const QUARANTINE = {
  topic: "quarantine",
  about: "workload",
  command: "quarantine --list",
} as const;

/** The commands that list the documents with selectors, by a part of their paths. */
const LISTINGS = [
  ["/ruleset/", "get rulesets"],
  ["/containers/", "get containers"],
] as const;

export const RULE_PROBLEMS = {
  "quarantine-not-in-force": {
    ...QUARANTINE,
    title: "Quarantine not in force",
    severity: "critical",
    find: ({ quarantines = [] }) =>
      quarantines.flatMap(({ id, status }) =>
        isLasting(status) ? { subject: id, text: quarantineText(status) } : [],
      ),
    remedy: "only its enforced peers deny it; repair its agent, or cut it off from the network",
  },
  // Somebody has asked for it, so it pages nobody.
  quarantine: {
    ...QUARANTINE,
    title: "Quarantine",
    severity: "warning",
    find: ({ quarantines = [] }) =>
      quarantines.flatMap(({ id, status }) =>
        isLasting(status) ? [] : { subject: id, text: quarantineText(status) },
      ),
    remedy: "`ringwall quarantine --list` says what stays open, and `--release` lifts it",
  },
  unmatched: {
    title: "Unmatched selector",
    topic: "selectors",
    severity: "notice",
    find: ({ unmatched = [] }) =>
      unmatched.map(({ unit, path, message }) => ({
        subject: unit,
        text: `${path}: ${message}`,
        command: LISTINGS.find(([part]) => unit.includes(part))?.[1] ?? "get inventory",
      })),
    remedy: "correct the selector, unless its workloads are yet to come",
  },
} as const satisfies Record<string, ProblemType>;

/** Says whether a quarantined workload's own agent isolates it. */
export function quarantineText(status: WorkloadStatus | undefined): string {
  const doubt = doubtOf(status);
  return doubt === "" ? "quarantined" : `quarantined, but may not be isolated: ${doubt}`;
}

function doubtOf(status: WorkloadStatus | undefined): string {
  if (status === undefined) return "no agent reports on it";
  const { state, facts, headVersion, ackedVersion, detail } = status;
  if (state === AgentState.REMOVED) return "it is no longer in the registry";
  if (notEnforcingCause(facts) === "file-backend") return NOT_ENFORCING_REASONS["file-backend"];
  if (enforcesLatestPolicy(status)) return "";
  if (state === AgentState.PENDING) return "its agent has not confirmed the policy yet";
  if (state !== AgentState.OFFLINE) return detail;
  // An agent's rules outlive it.
  const hasPolicy = headVersion > 0n && ackedVersion === headVersion;
  return hasPolicy ? "" : "its agent is offline, and has not confirmed the policy";
}

/** A policy is PENDING for a moment after each commit, and a removed workload has no agent to wait for. */
function isLasting(status: WorkloadStatus | undefined): boolean {
  if (status === undefined || doubtOf(status) === "") return false;
  return status.state !== AgentState.PENDING && status.state !== AgentState.REMOVED;
}
