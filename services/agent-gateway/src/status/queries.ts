import { create } from "@bufbuild/protobuf";
import { compareBytes } from "@ringwall/byte-order";
import { partitionOf } from "@ringwall/streams";
import {
  AgentState,
  type ConvergenceRequest,
  type ConvergenceResponse,
  ConvergenceResponseSchema,
  decodeReason,
  encodeReason,
  type ListStatusRequest,
  type ListStatusResponse,
  ListStatusResponseSchema,
  MissingAgentSchema,
  StatusReason,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { ListedAgent, OtherGateways } from "../gateways/other-gateways.ts";
import type { GuestTable } from "../guests/guest-table.ts";
import type { Logs } from "../logs/logs.ts";
import type { Partition } from "../logs/partition.ts";
import type { Member } from "../session/session.ts";
import type { SessionTable } from "../session/session-table.ts";
import { FirstIds } from "./first-ids.ts";
import { fitGaps } from "./fit-gaps.ts";
import type { HeadLookup, HeadView } from "./head-view.ts";
import { ackedOf, offlineStatus, statusOf } from "./page-writer.ts";

const LIST_DEFAULT = 500;
const LIST_LIMIT = 1000;
const MISSING_LIMIT = 1000;

/** States of agents that run a policy of which the control plane has no record. */
const UNKNOWN_POLICY_STATES: ReadonlySet<AgentState> = new Set([
  AgentState.UNKNOWN,
  AgentState.HELD,
]);

interface QueryDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly table: SessionTable;
  readonly guests: GuestTable;
  readonly others: OtherGateways;
  readonly heads: HeadLookup;
}

/** The latest known delivery state of a workload's agent. */
interface DeliveryState {
  readonly state: AgentState;
  readonly reason: StatusReason;
  readonly detail: string;
  /** 0 for a guest whose rules are not in force, whatever its host has acknowledged. */
  readonly ackedVersion: number;
}

/** Answers delivery status queries from this gateway's sessions and the other gateways' pages. */
export class StatusQueries {
  readonly #deps: QueryDeps;

  constructor(deps: QueryDeps) {
    this.#deps = deps;
  }

  /** Lists delivery states, sorted bytewise by workload id. */
  list(request: ListStatusRequest): ListStatusResponse {
    const asked = request.ids.length === 0 ? this.#known() : new Set(request.ids);
    const wanted = new Set(request.states);
    const counts = new Map<AgentState, number>();
    const limit = Math.min(request.limit === 0 ? LIST_DEFAULT : request.limit, LIST_LIMIT);
    const first = new FirstIds(limit + 1);
    for (const id of asked) {
      if (id <= request.after) continue;
      const { state } = this.#deliveryState(id);
      if (!this.#isListed(id, state)) continue;
      counts.set(state, (counts.get(state) ?? 0) + 1);
      if (wanted.size === 0 || wanted.has(state)) first.add(id);
    }
    const ids = first.sorted();
    return create(ListStatusResponseSchema, {
      workloads: fitGaps(ids.slice(0, limit).map((id) => this.#status(id))),
      more: ids.length > limit,
      counts: [...counts].map(([state, workloads]) => ({ state, workloads })),
    });
  }

  /**
   * Reports a commit's progress. It is rendered once every partition's inputs include it, and
   * converged once every workload that it changed has also acknowledged the new policy. Sequence 0
   * checks all workloads against their current heads, as does a commit too old for its changes to
   * be known.
   */
  convergence({ configSequence }: ConvergenceRequest): ConvergenceResponse {
    const { generation, head } = this.#deps.logs.config;
    const sequence = configSequence === 0n ? BigInt(head?.sequence ?? 0) : configSequence;
    const rendered = this.#deps.logs.partitions.every(
      ({ reached }) =>
        reached !== undefined &&
        reached.generation === generation &&
        reached.configSequence >= sequence,
    );
    const due = this.#affectedWorkloads(configSequence);
    const missing: { workload: string; reason: string; detail: string }[] = [];
    for (const [workload, version] of due) {
      const standing = this.#deliveryState(workload);
      const refusal = this.#partition(workload).refused.get(workload);
      const reason = refusal === undefined ? missingReason(standing, version) : "refused";
      if (reason !== undefined) {
        missing.push({ workload, reason, detail: refusal ?? standing.detail });
      }
    }
    const heldReason = this.#deps.logs.held;
    return create(ConvergenceResponseSchema, {
      rendered,
      heldReason,
      hasGuests: [...due.keys()].some((workload) => this.#hostOf(workload) !== ""),
      agents: due.size,
      acked: due.size - missing.length,
      offline: missing.reduce((sum, { reason }) => sum + Number(reason === "offline"), 0),
      missing: missing
        .sort((a, b) => compareBytes(a.workload, b.workload))
        .slice(0, MISSING_LIMIT)
        .map((each) => create(MissingAgentSchema, each)),
      converged: rendered && missing.length === 0 && heldReason === "",
    });
  }

  /**
   * Returns the workloads that a commit affects, each with the version that delivers it. Always
   * includes workloads whose policy cannot be rendered or whose agent runs an unknown policy,
   * because the commit may affect them.
   */
  #affectedWorkloads(configSequence: bigint): ReadonlyMap<string, number> {
    const due = new Map<string, number>();
    for (const { heads, refused, changes } of this.#deps.logs.partitions) {
      const changed = configSequence === 0n ? undefined : changes.of(configSequence);
      for (const workload of changed?.keys() ?? heads.keys()) {
        const head = heads.get(workload);
        if (head !== undefined && head.digest !== "") {
          due.set(workload, changed?.get(workload) ?? head.version);
        }
      }
      for (const workload of refused.keys()) due.set(workload, heads.get(workload)?.version ?? 0);
    }
    for (const workload of due.keys()) {
      if (this.#deps.logs.registry.isOnHostNetwork(workload)) due.delete(workload);
    }
    for (const workload of this.#agents()) {
      if (!UNKNOWN_POLICY_STATES.has(this.#deliveryState(workload).state)) continue;
      if (!this.#partition(workload).heads.has(workload)) due.set(workload, 0);
    }
    return due;
  }

  #head(workload: string): HeadView {
    return this.#deps.heads(workload, partitionOf(workload));
  }

  #partition(workload: string): Partition {
    const { logs, table, guests } = this.#deps;
    const member = guests.listed.get(workload) ?? table.last(workload);
    return logs.partition(member?.agent.partition ?? partitionOf(workload));
  }

  #deliveryState(workload: string): DeliveryState {
    const session = this.#session(workload);
    if (session !== undefined) {
      const { status, presence } = session;
      const ackedVersion = status.isEnforceable ? ackedOf(session).version : 0;
      if (!presence.isOpen) return { ...OFFLINE, ackedVersion };
      const { reason, detail } = status.reasonFields;
      return { state: status.state, reason, detail, ackedVersion };
    }
    const entry = this.#entry(workload);
    if (entry === undefined) return { ...OFFLINE, ackedVersion: 0 };
    const { state, reason, detail } = this.#deps.others.isSilent(entry) ? OFFLINE : entry;
    return { state, reason, detail, ackedVersion: entry.isEnforceable ? entry.ackedVersion : 0 };
  }

  #status(workload: string): WorkloadStatus {
    const { context, others } = this.#deps;
    const head = this.#head(workload);
    const session = this.#session(workload);
    if (session !== undefined) {
      const status = statusOf(session, context.instance, head);
      return session.presence.isOpen ? status : { ...status, ...OFFLINE };
    }
    const entry = this.#entry(workload);
    const told = others.status(workload);
    if (entry === undefined || told === undefined) {
      return offlineStatus(workload, this.#hostOf(workload), head);
    }
    const status = { ...told, ...(told.detail !== "" && decodeReason(told)) };
    status.headVersion = BigInt(head.version);
    status.epoch = head.epoch;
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
  #entry(workload: string): ListedAgent | undefined {
    const entry = this.#deps.others.entries.get(workload);
    const host = this.#hostOf(workload);
    const isRevoked = host !== "" && this.#deps.logs.registry.keysOf(host).length === 0;
    return entry?.host === host && !isRevoked ? entry : undefined;
  }

  #hostOf(workload: string): string {
    return this.#deps.logs.registry.guests.get(workload)?.host ?? "";
  }

  /**
   * True if the workload has a head or a connected agent. A removed, offline workload has neither.
   * A host-network pod has no state of its own.
   */
  #isListed(workload: string, state: AgentState): boolean {
    if (this.#deps.logs.registry.isOnHostNetwork(workload)) return false;
    return state !== AgentState.OFFLINE || this.#head(workload).version > 0;
  }

  /** Returns the workloads that any gateway lists a session for. */
  #agents(): Set<string> {
    const { table, guests, others } = this.#deps;
    return new Set([...others.entries.keys(), ...table.workloads, ...guests.listed.keys()]);
  }

  #known(): ReadonlySet<string> {
    const ids = this.#agents();
    for (const partition of this.#deps.logs.partitions) {
      for (const [workload, head] of partition.heads) {
        if (head.digest !== "") ids.add(workload);
      }
    }
    return ids;
  }
}

const OFFLINE = { state: AgentState.OFFLINE, ...encodeReason(StatusReason.OTHER, "no heartbeat") };

/** Returns why an agent does not count as having `version`, or undefined if it has it. */
function missingReason(
  { state, reason, ackedVersion }: DeliveryState,
  version: number,
): string | undefined {
  if (state === AgentState.HELD) return "held";
  if (state === AgentState.UNKNOWN) return "unknown";
  if (version > 0 && ackedVersion >= version) return undefined;
  if (state === AgentState.OFFLINE) return "offline";
  if (state !== AgentState.DEGRADED) return "behind";
  if (reason === StatusReason.AGENT_TOO_OLD) return "agent too old";
  return reason === StatusReason.PARKED ? "parked" : "degraded";
}
