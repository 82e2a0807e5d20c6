import { CLAIM_LIMIT, isBelow, predatesAcceptance, sameTakeover } from "@ringwall/streams";
import { AgentState, type Inputs, StatusReason } from "@ringwall/wire";
import { hasRecord, isOverruled, whyNotForInstance } from "../guests/guest-decision.ts";
import { hasWideSets } from "../guests/wide-delivery.ts";
import type { Logs } from "../logs/logs.ts";
import type { Member, Session } from "./session.ts";
import { isSame, type PolicyVersion, type SyncState } from "./sync-state.ts";

/** Send nothing, and show this state and reason in STATUS. */
interface Silence {
  readonly kind: "silent";
  readonly state: AgentState;
  readonly detail: string;
  readonly reason: StatusReason;
  /** See `WorkloadStatus.closingInputs`. */
  readonly closingInputs?: Inputs;
}

/** The next action for a member. */
export type Decision =
  | Silence
  /** The agent has the head, the workload's newest version. */
  | { readonly kind: "synced" }
  /** The version that the agent reports contradicts the log. */
  | { readonly kind: "contradiction" }
  /** Push the head. `as` is "snapshot" if a delta must not be sent. */
  | { readonly kind: "push"; readonly head: PolicyVersion; readonly as: "any" | "snapshot" };

/**
 * Decides a member's next action from the logs. Fails safe: missing, lost or stale control-plane
 * state never causes a push.
 */
export function decideAction(member: Member, logs: Logs): Decision {
  if (logs.loading !== "") return withhold(AgentState.PENDING, logs.loading);
  if (logs.held !== "") return withhold(AgentState.HELD, describeHold(member, logs));
  const { workload } = member.agent;
  const { versions } = logs;
  const head = versions.heads.get(workload);
  const known = checkWorkload(member, logs, head?.digest);
  if (known !== undefined) return known;
  if (logs.config.head === undefined) {
    return withhold(AgentState.PENDING, "no commit yet; run `ringwall apply` to create one");
  }
  if (head === undefined || versions.waiting.has(workload))
    return withhold(AgentState.PENDING, "not rendered yet");
  const ground = checkLog(member, logs, head.version) ?? checkClosings(member, logs);
  if (ground !== undefined) return ground;
  const point = { epoch: versions.epoch, version: head.version, digest: head.digest };
  const hasHeadRecord = member.link === undefined || hasRecord(member, logs);
  const hasHead = isSame(member.sync.has, point) && hasWideSets(member, logs);
  if (hasHeadRecord && hasHead) return { kind: "synced" };
  const widened = member.link && member.placement.widened;
  if (widened && member.placement.delivered === widened && hasHead) {
    return withhold(
      AgentState.PENDING,
      "a policy on its host may still allow an address that it has given up",
    );
  }
  const doubt = member.link === undefined ? "" : whyNotForInstance(member, logs);
  if (doubt !== "") return withhold(AgentState.PENDING, doubt);
  // The head may derive from lost state that the operator has given up by accepting. Push only what
  // is rendered in the new generation.
  return logs.isOverruled
    ? withhold(
        AgentState.PENDING,
        "an operator accepted the restored state; policies are being re-rendered",
      )
    : decidePush(member, point);
}

/** True if the member's policy is from state that the control plane has lost, or if all are held. */
export function isMemberHeld(member: Member, logs: Logs): boolean {
  const decision = decideAction(member, logs);
  return decision.kind === "silent" && decision.state === AgentState.HELD;
}

/**
 * Returns why the head of a guest must not end or replace a host's closing of it; undefined if it may.
 * The closing's inputs pass the same checks as those of a policy.
 */
export function checkClosing(link: Session, guest: string, logs: Logs): Silence | undefined {
  const inputs = link.sync.closings.get(guest);
  if (inputs === undefined) return undefined;
  const lost = isOverruled(inputs, link, logs) ? undefined : checkHistory(inputs, logs);
  const doubt = lost ?? checkAgainstLog(inputs, logs);
  if (doubt?.state === AgentState.HELD) {
    const detail = `${doubt.detail}; ${guest} stays closed on ${link.agent.workload}`;
    return { ...doubt, detail, closingInputs: inputs };
  }
  const { versions } = logs;
  const isRendered =
    versions.blocked === "" && !logs.isOverruled && !isBelow(versions.reachedBy(guest), inputs);
  return doubt ?? (isRendered ? undefined : withhold(AgentState.PENDING, "not rendered yet"));
}

/** A host is held by any of its closings. A guest waits for its own, which its first policy would end. */
function checkClosings(member: Member, logs: Logs): Silence | undefined {
  const { agent, link, sync } = member;
  if (link !== undefined)
    return sync.has.version === 0 ? checkClosing(link, agent.workload, logs) : undefined;
  for (const guest of sync.closings.keys()) {
    const doubt = checkClosing(member, guest, logs);
    if (doubt?.state === AgentState.HELD) return doubt;
  }
  return undefined;
}

/**
 * Returns a text that changes whenever a condition changes that `decideAction` checks for all members.
 * While it stays the same, a synced member needs no new decision until its own record or head changes.
 */
export function sharedConditions(logs: Logs): string {
  const { blocked, inputs } = logs.versions;
  const doubt = blocked || (logs.hasInputs(inputs) ? "" : "unknown inputs");
  return [logs.discontinuities, logs.loading, logs.held, logs.config.generation, doubt].join();
}

/**
 * After the store is lost, the hold lasts until the first commit, and hosts must be admitted before
 * that commit. The operator therefore needs their keys during the hold.
 */
function describeHold({ agent, link }: Member, logs: Logs): string {
  const reason = `control plane is held: ${logs.held}`;
  const isUnregisteredHost = link === undefined && !logs.registry.has(agent.workload);
  return isUnregisteredHost && logs.config.head === undefined
    ? `${reason}; after accept-state: ${admitCommand(agent)}`
    : reason;
}

function admitCommand({ workload, key }: Member["agent"]): string {
  return `ringwall workload admit ${workload} --key ${key}`;
}

/** Holds an agent whose inputs CONFIG or REGISTRY has lost. */
function checkHistory(inputs: Inputs | undefined, logs: Logs): Silence | undefined {
  // Fast path: nearly all agents' inputs are known, and need neither of the next two checks.
  if (inputs === undefined || logs.hasInputs(inputs)) return undefined;
  if (inputs.configSequence > 0n && !logs.config.has(inputs)) {
    return withhold(
      AgentState.HELD,
      `agent has commit ${inputs.configSequence}, which CONFIG does not have`,
    );
  }
  if (logs.verifyRegistry(inputs) === "lost") {
    return withhold(
      AgentState.HELD,
      `agent has revision ${inputs.registryRevision} of another REGISTRY; restore it, or accept the state`,
    );
  }
  return undefined;
}

function checkWorkload(
  member: Member,
  logs: Logs,
  headDigest: string | undefined,
): Decision | undefined {
  const { agent, sync } = member;
  const lost = checkHistory(sync.inputs, logs);
  if (lost !== undefined) return lost;
  if (headDigest === "" || (headDigest === undefined && wasForgotten(member, logs))) {
    return withhold(AgentState.REMOVED, "workload was removed; its agent keeps its last policy");
  }
  if (logs.registry.has(agent.workload)) return undefined;
  const how = admitCommand(agent);
  return sync.has.version > 0
    ? withhold(AgentState.UNKNOWN, `the registry does not know this workload: ${how}`)
    : withhold(AgentState.PENDING, `not registered yet; to register it, run: ${how}`);
}

/**
 * True if a workload without a head was removed, and its tombstone was dropped later. Its policy must
 * come from this control plane's own past: after a restore, the workload may have been lost instead.
 */
function wasForgotten({ agent, sync }: Member, logs: Logs): boolean {
  const { floor, inputs } = logs.versions;
  const { version } = sync.has;
  if (version === 0 || version > floor || logs.registry.has(agent.workload)) return false;
  return sync.inputs?.generation === logs.config.generation && !isBelow(inputs, sync.inputs);
}

function checkLog(member: Member, logs: Logs, headVersion: number): Decision | undefined {
  const log = logs.versions;
  const { has, inputs } = member.sync;
  if (log.blocked !== "") return withhold(AgentState.PENDING, log.blocked);
  // Versions of different epochs cannot be compared.
  const isFarAhead = has.epoch === log.epoch && has.version > headVersion + CLAIM_LIMIT;
  if (isFarAhead && !predatesAcceptance(inputs, log.inputs)) {
    return withhold(
      AgentState.HELD,
      `agent reports policy version ${has.version}, more than ${CLAIM_LIMIT} above the latest (${headVersion})`,
    );
  }
  return checkAgainstLog(inputs, logs);
}

/** Checks that VERSIONS is from this control plane's state, and has reached an agent's inputs. */
function checkAgainstLog(inputs: Inputs | undefined, logs: Logs): Silence | undefined {
  const log = logs.versions;
  if (isBelow(log.inputs, inputs)) {
    return withhold(
      AgentState.HELD,
      "the agent's policy is from a newer commit or registry than the control plane's",
    );
  }
  // Without this check, a VERSIONS stream copied from another control plane would have its policies
  // pushed to our hosts.
  if (!logs.hasInputs(log.inputs)) {
    return withhold(
      AgentState.PENDING,
      "the gateway has not yet read the commit or registry that the policy is from",
    );
  }
  if (inputs && !sameTakeover(inputs, log.inputs) && logs.isRegistryUnread(inputs)) {
    return withhold(
      AgentState.PENDING,
      "the gateway has not yet read the registry that the agent's policy is from",
    );
  }
  return undefined;
}

function decidePush({ sync }: Member, head: PolicyVersion): Decision {
  const { has, sent, pending, refusals } = sync;
  if (contradicts(has, head)) return { kind: "contradiction" };
  if (refusals.get(head.digest) === "parked") {
    return pending.some((push) => push.head.digest === head.digest)
      ? withhold(AgentState.PENDING, "retrying a policy that the host refused")
      : withhold(
          AgentState.DEGRADED,
          sync.lastError || "the host refused this policy",
          StatusReason.PARKED,
        );
  }
  if (isSame(sent, head) && pending.length > 0) {
    return withhold(pendingState(sync), sync.misses === 0 ? "" : sync.lastError);
  }
  const isWhole = sync.needsSnapshot || refusals.has(head.digest);
  return { kind: "push", head, as: isWhole ? "snapshot" : "any" };
}

/** Returns PENDING, or DEGRADED once the host has been out of step three times in a row. */
export function pendingState({ misses }: Readonly<SyncState>): AgentState {
  return misses >= 3 ? AgentState.DEGRADED : AgentState.PENDING;
}

/**
 * True if the agent's version cannot have come from this log: it has a later epoch, a version above
 * the head, or the head's version with a different body. An agent whose policy is not in force
 * reports an empty digest, which is no contradiction.
 */
function contradicts(has: PolicyVersion, head: PolicyVersion): boolean {
  if (has.version === 0 || has.epoch < head.epoch) return false;
  if (has.epoch > head.epoch) return true;
  const otherBody = has.digest !== "" && has.digest !== head.digest;
  return has.version > head.version || (has.version === head.version && otherBody);
}

function withhold(
  state: AgentState,
  detail: string,
  reason: StatusReason = StatusReason.OTHER,
): Silence {
  return { kind: "silent", state, detail, reason };
}
