/** The result types of `connectionVerdict`. */
import type { ConnectionExplanation, UsedExemption } from "../explain/explanation.ts";

/** A workload, address and port to which a connection may be sent. */
export interface ServiceTarget {
  readonly workload: string;
  readonly address: string;
  readonly port: number;
}

/** The kinds of gap. docs/reference/verdicts.md describes each one. */
export type GapKind =
  | "not-filtered"
  | "address-lost"
  | "masquerade"
  | "docker-proxy"
  | "quarantine-unconfirmed"
  | "host-offline"
  | "not-synced"
  | "agent-too-old"
  | "file-backend"
  | "ports-unknown"
  | "agent-traffic"
  | "dhcp"
  | "link-local"
  | "domain"
  | "name-address"
  | "names-not-learned"
  | "source-check"
  | "other-firewall";

/** A reason why real packets may differ from a verdict. */
export interface VerdictGap {
  readonly kind: GapKind;
  /** The workload whose status shows the cause. */
  readonly workload: string;
  readonly message: string;
}

/** The reason why one end lets a connection through whatever its rules say. */
export interface Exemption {
  readonly by: UsedExemption["by"] | "no-agent";
  readonly why: string;
}

/** What happens to a connection, by the rules and by what the agents of its ends report. */
export interface ConnectionVerdict extends Omit<ConnectionExplanation, "by" | "exempted"> {
  /**
   * Why it passes, or `none`. `always-accept` and `always-send`: an agent keeps the port open.
   * `fallback`: no rule allows it, but none lists or denies a port that its host leaves open till then.
   * `no-agent`: the rules would deny it, but no agent enforces that end.
   * `own-host`: the source is the destination itself, or the host of that guest.
   * `masquerade`: the destination would deny the guest, but sees and allows its host.
   */
  readonly by: ConnectionExplanation["by"] | Exemption["by"] | "own-host" | "masquerade";
  /** True if the port is open to everyone, even if a rule allows it too. Null if that is unknown. */
  readonly alwaysAccept: boolean | null;
  /**
   * Present if it is denied, but no end is known to drop it; `gaps` says why. Also present if only
   * some endpoints of a service deny it.
   */
  readonly mayPass?: true;
  /** Present if an end is a guest whose quarantined host does not forward the connection. */
  readonly quarantinedHost?: string;
  /** Only the gaps that can change this connection's outcome. */
  readonly gaps: readonly VerdictGap[];
  /** Caveats about the agents, one sentence each. They include the messages of `gaps`. */
  readonly notes: readonly string[];
  /** Present if a service's address was dialled. The other fields describe its least open endpoint. */
  readonly service?: string;
  /** The fraction of the calls to that address that its route refuses, whatever the rules say. Absent if none. */
  readonly refusedShare?: number;
  /** `expires` is the endpoint's `decidingDeadline`. */
  readonly endpoints?: readonly (ServiceTarget &
    Pick<ConnectionVerdict, "allowed" | "by"> & { readonly expires?: string })[];
}

/** Adds a gap that can reverse the verdict. */
export function withGap(verdict: ConnectionVerdict, gap: VerdictGap): ConnectionVerdict {
  return { ...verdict, ...(!verdict.allowed && { mayPass: true }), gaps: [...verdict.gaps, gap] };
}

/** Returns the first deadline among the rules that have decided a verdict. */
export function decidingDeadline(verdict: ConnectionVerdict): string | undefined {
  return [verdict, verdict.outbound, { deniedBy: verdict.inboundDeniedBy, rules: [], passedBy: [] }]
    .flatMap((end) => [...(end?.rules ?? []), ...(end?.passedBy ?? []), end?.deniedBy?.rule])
    .flatMap((rule) => rule?.expires ?? [])
    .sort()[0];
}

/** Adds a note. */
export function withNote(verdict: ConnectionVerdict, note: string): ConnectionVerdict {
  return { ...verdict, notes: [...verdict.notes, note] };
}

/** Ranks verdicts: denied, passing without a rule, and allowed by the rules. */
export function openness({ allowed, by }: ConnectionVerdict): number {
  return Number(allowed) + Number(by === "rule");
}

/** True unless some end is known to drop the connection. */
export function canPass({ allowed, mayPass }: ConnectionVerdict): boolean {
  return allowed || mayPass === true;
}
