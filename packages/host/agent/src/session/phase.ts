import type { RecordingStatus } from "@ringwall/flow-recorder";
import type { BodyDigest, Down, HelloAck } from "@ringwall/wire";
import type { ClusterLeaseGrant } from "../guests/guest.ts";
import type { GuestInstaller } from "../guests/guest-installer.ts";
import { HEARTBEAT_MS } from "./contract.ts";
import type { HostInstaller } from "./host-installer.ts";

/** The state of a session that is open with a gateway. */
export interface OpenPhase {
  readonly kind: "open";
  readonly nonce: bigint;
  readonly session: bigint;
  readonly gateway: string;
  /** The subject on which the agent publishes to that gateway. */
  readonly up: string;
  readonly intervalMs: number;
  /** The interval at which the gateway's pulses are assured. */
  readonly pulseIntervalMs: number;
  /** The latest InventoryReport.confirm_id that the gateway has confirmed; 0 if none. */
  confirmedId: number;
  /** A new object for each pulse that confirms or ends the routes for ClusterIPs. */
  clusterLease?: ClusterLeaseGrant;
  /** Monotonic time of the first message after the last long silence. */
  resumedMs?: number;
  /** Monotonic time at which the session opened. */
  readonly sinceMs: number;
  /** Sequence number of the last Down message accepted. */
  lastSeq: bigint;
  /** Monotonic time of the last message received from the gateway. */
  lastSeenMs: number;
  /** Monotonic time of the last message sent to the gateway. */
  saidMs: number;
  /** The reason why the gateway is withholding pushes. Empty if it is not. */
  state: string;
}

/**
 * The state of a session.
 * - `closed`: before start and after stop.
 * - `dialling`: a Hello was sent or is scheduled, and no HelloAck has arrived.
 * - `open`: a gateway owns the session.
 */
export type Phase =
  { readonly kind: "closed" } | { readonly kind: "dialling"; readonly nonce: bigint } | OpenPhase;

/** Creates the open state from a HelloAck. */
export function createOpenPhase(down: Down, ack: HelloAck, up: string, nowMs: number): OpenPhase {
  const intervalMs = ack.heartbeatIntervalMs > 0 ? ack.heartbeatIntervalMs : HEARTBEAT_MS;
  return {
    kind: "open",
    nonce: ack.nonce,
    session: down.session,
    gateway: ack.gateway,
    up,
    intervalMs,
    pulseIntervalMs: Math.max(intervalMs, ack.pulseIntervalMs),
    confirmedId: 0,
    sinceMs: nowMs,
    lastSeq: down.seq,
    lastSeenMs: nowMs,
    saidMs: Number.NEGATIVE_INFINITY,
    state: ack.state === "" ? "" : `${ack.state}: ${ack.detail}`,
  };
}

/** A session's status, for display. */
export interface SessionStatus {
  readonly workload: string;
  readonly phase: "closed" | "dialling" | "open";
  /** Gateway that owns the session; empty unless open. */
  readonly gateway: string;
  readonly epoch: bigint;
  readonly version: bigint;
  readonly digest: BodyDigest | undefined;
  /** True if that version is installed on the host. */
  readonly installed: boolean;
  readonly refused: readonly BodyDigest[];
  /** Number of differences repaired in the rules of the host and its guests since start. */
  readonly driftCount: number;
  /** Added by the runtime if it records flows. */
  readonly flows?: RecordingStatus;
  /** Added by the runtime while the rules of the host or its guests may be missing or altered. */
  readonly unverified?: string;
  /** Set while gateways refuse this agent because another live one has its identity. */
  readonly duplicate?: true;
  /** How often a gateway has asked this agent to join again. Absent if none has. */
  readonly rejoinRequests?: number;
  /** The latest InventoryReport.confirm_id that this session's gateway has confirmed. */
  readonly confirmedId?: number;
  /** Why pushes are withheld, or the error of the last push. Empty if there is no problem. */
  readonly detail: string;
  /** `refused` and `detail` for the guests, if the agent takes any. */
  readonly guestPolicies?: Pick<SessionStatus, "refused" | "detail">;
}

/** Builds a session's status from its phase and installer. */
export function statusOf(
  workload: string,
  phase: Phase,
  installer: HostInstaller,
  driftCount: number,
  guests: GuestInstaller | undefined,
): SessionStatus {
  const { record, installed, refused, detail } = installer;
  return {
    workload,
    phase: phase.kind,
    gateway: phase.kind === "open" ? phase.gateway : "",
    epoch: record?.epoch ?? 0n,
    version: record?.policy.version ?? 0n,
    digest: record?.digest,
    installed,
    refused,
    driftCount,
    ...(phase.kind === "open" && phase.confirmedId > 0 && { confirmedId: phase.confirmedId }),
    detail: phase.kind === "open" && phase.state !== "" ? phase.state : detail,
    ...(guests && {
      guestPolicies: {
        refused: [...new Set([...guests.refusals.values()].map(({ digest }) => digest))],
        detail: guests.detail,
      },
    }),
  };
}
