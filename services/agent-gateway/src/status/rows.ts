import { create, toBinary } from "@bufbuild/protobuf";
import {
  Absence,
  AgentState,
  EnforcementMode,
  fromHex,
  type StatusPage,
  StatusPageSchema,
  StatusReason,
  type WorkloadStatus,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { DETAIL_LIMIT } from "../limits.ts";
import { parkedOf } from "../session/refusals.ts";
import type { Member } from "../session/session.ts";
import { fitGuestGaps } from "./fit-gaps.ts";
import type { HeadLookup, HeadView } from "./head-view.ts";

const NO_POLICY = { version: 0, digest: "" };

/** Returns the policy that the agent has for a member. A guest's new instance starts without one. */
export function ackedOf({ sync, status }: Member): { version: number; digest: string } {
  return status.hasOutdatedInstance ? NO_POLICY : sync.has;
}

/** Returns a member's mode. The body of a policy that the agent already has may never be loaded. */
export function modeOf({ sync, status, link }: Member, head: HeadView): EnforcementMode {
  if (!status.isEnforceable) return EnforcementMode.UNSPECIFIED;
  const hostEnforces = link === undefined && head.version > 0 && sync.enforces;
  return head.mode || (hostEnforces ? EnforcementMode.ENFORCED : EnforcementMode.UNSPECIFIED);
}

/** Builds a member's STATUS entry. */
export function statusOf(member: Member, gateway: string, heads: HeadLookup): WorkloadStatus {
  const { agent, sync, presence, status, link } = member;
  const head = heads(agent.workload);
  const acked = ackedOf(member);
  const { reason, cause, detail } = status.reasonFields;
  // A plain literal is faster than `create`, which looks up each field by name. This runs for every
  // member after every change.
  return {
    $typeName: "ringwall.v1.WorkloadStatus",
    workload: agent.workload,
    state: status.state,
    reason,
    cause: cause.slice(0, DETAIL_LIMIT),
    detail: detail.slice(0, DETAIL_LIMIT),
    epoch: head.epoch,
    headVersion: BigInt(head.version),
    ackedVersion: BigInt(acked.version),
    ackedDigest: fromHex(acked.digest),
    parkedDigests: parkedOf(sync.refusals).map(fromHex),
    seenUnixMs: BigInt(Math.trunc(presence.seenUnixMs)),
    gateway,
    session: BigInt(agent.session),
    agentVersion: agent.profile.version,
    facts: link === undefined ? agent.profile.facts : {},
    driftCount: status.driftCount,
    mode: modeOf(member, head),
    ackedUnixMs: BigInt(Math.trunc(sync.ackedUnixMs)),
    flowsId: status.flowsId,
    flowsUntilUnixS: status.flowsUntilUnixS,
    schemaLevel: agent.profile.schemaLevel,
    host: link?.agent.workload ?? "",
    inputs: sync.inputs,
    closingInputs: status.closingInputs,
    guestGaps: [...status.guestGaps],
    foreignGuests: status.foreignGuests,
    sourceDrops: [...status.sourceDrops],
    containerNotes: [...status.containerNotes],
    notEnforced: !status.isEnforceable,
    problems: status.problems,
    hostSession: BigInt(link?.agent.session ?? 0),
    sharesFlowsUntil: status.sharesFlowsUntil,
    guestFlowsUntilUnixS: status.guestFlowsUntilUnixS,
    ticket: 0,
    absence: Absence.UNSPECIFIED,
  };
}

/** Builds the status of a workload that has no session on any gateway. */
export function offlineStatus(workload: string, host: string, head: HeadView): WorkloadStatus {
  return create(WorkloadStatusSchema, {
    workload,
    host,
    state: AgentState.OFFLINE,
    reason: StatusReason.OTHER,
    detail: host === "" ? "no session" : `its host ${host} has no session`,
    epoch: head.epoch,
    headVersion: BigInt(head.version),
    mode: head.mode,
  });
}

/** Encodes a page of STATUS. `more` has the fields of a page of the guest log, or of marks. */
export function encodePage(
  { instance: gateway, moment }: GatewayContext,
  rows: WorkloadStatus[],
  more?: Pick<StatusPage, "removed" | "logStart"> | Pick<StatusPage, "marks">,
): Uint8Array {
  const seenUnixMs = BigInt(Math.trunc(moment().wallMs));
  const page = create(StatusPageSchema, {
    gateway,
    seenUnixMs,
    workloads: fitGuestGaps(rows),
    ...more,
  });
  return toBinary(StatusPageSchema, page);
}
