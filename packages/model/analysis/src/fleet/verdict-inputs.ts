import { AgentState, type WorkloadStatus } from "@ringwall/wire";
import { isDelayed } from "./enforcement.ts";

/**
 * Returns a text that changes with each part of a status that a verdict can depend on. It leaves out
 * what changes with every heartbeat and every rollout, and keeps any field that it does not know.
 */
export function verdictInputsOf(status: WorkloadStatus): string {
  const { state, headVersion, ackedVersion, ackedDigest, session, hostSession } = status;
  const inputs: Partial<Record<keyof WorkloadStatus, unknown>> = {
    ...status,
    state: state === AgentState.PENDING && !isDelayed(status) ? AgentState.SYNCED : state,
    headVersion: headVersion > 0n,
    ackedVersion: ackedVersion > 0n,
    ackedDigest: ackedDigest.length > 0,
    session: session > 0n,
    hostSession: hostSession > 0n,
    ...IGNORED,
  };
  return JSON.stringify(inputs, (_, value: unknown) =>
    typeof value === "bigint" ? `${value}` : value,
  );
}

const IGNORED: Partial<Record<keyof WorkloadStatus, undefined>> = {
  detail: undefined,
  epoch: undefined,
  inputs: undefined,
  parkedDigests: undefined,
  gateway: undefined,
  ticket: undefined,
  driftCount: undefined,
  seenUnixMs: undefined,
  ackedUnixMs: undefined,
  flowsId: undefined,
  flowsUntilUnixS: undefined,
  guestFlowsUntilUnixS: undefined,
};
