import { WIDE_SETS_ID } from "@ringwall/rendered";
import type { StatusRow } from "@ringwall/streams";
import {
  AgentState,
  encodeReason,
  failsToEnforce,
  isUnsupportedAgent,
  notEnforcingCause,
  StatusReason,
  type WorkloadStatus,
} from "@ringwall/wire";
import { splitFingerprints } from "../content/wide-list.ts";
import type { GatewayContext } from "../context.ts";
import type { OtherGateways } from "../gateways/other-gateways.ts";
import type { GuestTable } from "../guests/guest-table.ts";
import { hasWideSets, namesWideSets } from "../guests/wide-delivery.ts";
import type { Logs } from "../logs/logs.ts";
import type { Member } from "../session/session.ts";
import type { SessionTable } from "../session/session-table.ts";
import type { HeadLookup } from "./head-view.ts";
import { ackedOf, modeOf, offlineStatus, statusOf } from "./rows.ts";

const OFFLINE = { state: AgentState.OFFLINE, ...encodeReason(StatusReason.OTHER, "no heartbeat") };

/** States of agents that run a policy of which the control plane has no record. */
const UNKNOWN_POLICY_STATES: ReadonlySet<AgentState> = new Set([
  AgentState.UNKNOWN,
  AgentState.HELD,
]);

interface DeliveryStatesDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly table: SessionTable;
  readonly guests: GuestTable;
  readonly others: OtherGateways;
  readonly heads: HeadLookup;
}

/** The latest known delivery state of a workload's agent. */
export interface DeliveryState {
  readonly state: AgentState;
  readonly reason: StatusReason;
  readonly detail: string;
  /** 0 if the policy is not wholly in force, whatever the agent has acknowledged. */
  readonly ackedVersion: number;
}

/** Derives one workload's state from this gateway's sessions and the other gateways' rows. */
export class DeliveryStates {
  readonly #deps: DeliveryStatesDeps;

  constructor(deps: DeliveryStatesDeps) {
    this.#deps = deps;
  }

  of(workload: string): DeliveryState {
    const session = this.#session(workload);
    if (session !== undefined) {
      const { status, presence } = session;
      const acked = ackedOf(session);
      // An agent reports a version without a digest if it has stored that policy, but not installed it.
      const ackedVersion = status.isWhollyInForce && acked.digest !== "" ? acked.version : 0;
      if (!presence.isOpen) return { ...OFFLINE, ackedVersion };
      const { reason, detail } = status.reasonFields;
      return { state: status.state, reason, detail, ackedVersion };
    }
    const entry = this.#entry(workload);
    if (entry === undefined) return { ...OFFLINE, ackedVersion: 0 };
    const { others } = this.#deps;
    const resolved = others.guestMarks.resolve(workload, entry);
    const ackedVersion = entry.isWhollyInForce ? resolved.ackedVersion : 0;
    if (others.isSilent(entry)) return { ...OFFLINE, ackedVersion };
    const state = this.#stateWithSets(workload, resolved.state);
    return { state, reason: entry.reason, detail: entry.detail, ackedVersion };
  }

  /** True for a guest that may lack the current members of a wide set. */
  lacksWideSets(workload: string): boolean {
    const { logs, others } = this.#deps;
    const member = this.#session(workload);
    if (member !== undefined) return !hasWideSets(member, logs);
    const entry = this.#entry(workload);
    if (entry === undefined || entry.host === "") return false;
    const held = others.guestMarks.wideSetsOf(workload, entry);
    const { wideList } = logs.versions;
    if (held === undefined) return wideList !== undefined;
    return !splitFingerprints(held).every((fingerprint) => wideList?.matches(fingerprint));
  }

  /** The workloads that other gateways list. */
  get listedElsewhere(): Iterable<string> {
    return this.#deps.others.workloads;
  }

  /** False if it is known that a workload's policy on its host names no wide set. */
  mayNameWideSets(workload: string): boolean {
    const member = this.#session(workload);
    if (member !== undefined) return member.link !== undefined && namesWideSets(member);
    const entry = this.#entry(workload);
    if (entry === undefined || entry.host === "") return false;
    return entry.wideSets !== "" || this.#deps.logs.versions.wideList !== undefined;
  }

  #stateWithSets(workload: string, state: AgentState): AgentState {
    return state === AgentState.SYNCED && this.lacksWideSets(workload) ? AgentState.PENDING : state;
  }

  /** True if the workload's own agent filters no packets. */
  isNotEnforcing(workload: string): boolean {
    const member = this.#session(workload);
    if (member === undefined) return this.#entry(workload)?.isNotEnforcing === true;
    return member.link === undefined && notEnforcingCause(member.agent.profile.facts) !== undefined;
  }

  /** True if the workload's own agent is one of the example's, which nobody expects to enforce. */
  isExample(workload: string): boolean {
    const facts =
      this.#session(workload)?.agent.profile.facts ?? this.#deps.others.status(workload)?.facts;
    return notEnforcingCause(facts) === "example";
  }

  /** True if the workload's own agent is of an unsupported release. */
  hasUnsupportedAgent(workload: string): boolean {
    const member = this.#session(workload);
    if (member === undefined) return this.#entry(workload)?.hasUnsupportedAgent === true;
    const { version: agentVersion, facts } = member.agent.profile;
    return member.link === undefined && isUnsupportedAgent({ agentVersion, facts });
  }

  /** True if a host is in enforced mode, and its agent filters no packets. */
  failsToEnforce(workload: string): boolean {
    const member = this.#session(workload);
    if (member === undefined) return this.#entry(workload)?.failsToEnforce === true;
    return failsToEnforce(member.agent.profile.facts, modeOf(member, this.#deps.heads(workload)));
  }

  /** True for an offline host that has a key. No agent is expected on the others. */
  missesAgent(workload: string, state: AgentState): boolean {
    if (state !== AgentState.OFFLINE || this.hostOf(workload) !== "") return false;
    return this.#deps.logs.registry.keysOf(workload).length > 0;
  }

  /** True if a guest's host does not filter its packets, according to its latest report. */
  isUnfiltered(workload: string): boolean {
    const { isEnforceable = true } = this.#session(workload)?.status ?? this.#entry(workload) ?? {};
    return !isEnforceable;
  }

  status(workload: string): WorkloadStatus {
    const { context, others } = this.#deps;
    const head = this.#deps.heads(workload);
    const session = this.#session(workload);
    if (session !== undefined) {
      const status = statusOf(session, context.instance, this.#deps.heads);
      return session.presence.isOpen ? status : { ...status, ...OFFLINE };
    }
    const entry = this.#entry(workload);
    const told = others.status(workload);
    if (entry === undefined || told === undefined) {
      return offlineStatus(workload, this.hostOf(workload), head);
    }
    const status = { ...told };
    status.headVersion = BigInt(head.version);
    status.epoch = head.epoch;
    status.state = this.#stateWithSets(workload, status.state);
    return others.isSilent(entry) ? { ...status, ...OFFLINE } : status;
  }

  /** Returns our open or ended session of a workload, unless another gateway has a newer one. */
  #session(workload: string): Member | undefined {
    const { table, guests } = this.#deps;
    const member = guests.listed.get(workload) ?? table.last(workload);
    return (this.#entry(workload)?.session ?? 0) > (member?.agent.session ?? 0)
      ? undefined
      : member;
  }

  /**
   * Returns another gateway's entry, unless it is from a host that the workload has left or that
   * was revoked. A gateway that has stopped leaves its entries behind.
   */
  #entry(workload: string): StatusRow | undefined {
    const entry = this.#deps.others.get(workload);
    const host = this.hostOf(workload);
    const isRevoked = host !== "" && this.#deps.logs.registry.keysOf(host).length === 0;
    return entry?.host === host && !isRevoked ? entry : undefined;
  }

  hostOf(workload: string): string {
    return this.#deps.logs.registry.guests.get(workload)?.host ?? "";
  }

  /**
   * True if the workload has a head or a connected agent. A removed, offline workload has neither.
   * A host-network pod has no state of its own.
   */
  isListed(workload: string, state: AgentState): boolean {
    if (workload === WIDE_SETS_ID || this.#deps.logs.registry.isOnHostNetwork(workload))
      return false;
    return state !== AgentState.OFFLINE || this.#deps.heads(workload).version > 0;
  }

  /**
   * True if any commit may affect the workload, because its policy cannot be rendered or its agent
   * runs an unknown one.
   */
  isAlwaysAffected(workload: string, state: AgentState): boolean {
    const { heads, refused } = this.#deps.logs.versions;
    if (UNKNOWN_POLICY_STATES.has(state) && !heads.has(workload)) return true;
    return refused.has(workload) && !this.#deps.logs.registry.isOnHostNetwork(workload);
  }

  /** Returns every workload that has a session, a head or a refusal. */
  all(): Set<string> {
    const { logs, table, guests, others } = this.#deps;
    const ids = new Set([...table.workloads, ...guests.listed.keys()]);
    const { heads, refused } = logs.versions;
    for (const [workload, { digest }] of heads) if (digest !== "") ids.add(workload);
    for (const workload of refused.keys()) ids.add(workload);
    for (const workload of others.workloads) ids.add(workload);
    return ids;
  }
}
