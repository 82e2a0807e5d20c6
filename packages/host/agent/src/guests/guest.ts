import type { FleetAddresses, GuestBody } from "@ringwall/guest-tables";
import type { DriftReport } from "@ringwall/host-table";
import {
  type BodyDigest,
  type GuestGap,
  isSameGuestGaps,
  isSameSourceDrops,
  type SourceDrops,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { HostFault } from "../host-fault.ts";

/** A workload that this host's agent enforces: a pod, a container or a virtual machine. */
export interface Guest {
  readonly workload: string;
  readonly body: GuestBody;
  /** Tells apart guests that reuse an id: a pod's UID. Empty for other guests. */
  readonly instance: string;
  /** The registered addresses. Never restored from disk, because addresses are reused. */
  readonly addresses: readonly string[];
  /** True if a gateway has withdrawn the guest, which is kept until it stops running. */
  readonly isDeparted?: boolean;
}

/** All guests that a host has a policy for. */
export interface GuestList {
  readonly guests: ReadonlyMap<string, Guest>;
  /** The prefixes from which the guests get their addresses, according to the registry. */
  readonly networks: readonly string[];
  /**
   * True while the list comes from the store alone, so that it has no addresses. Later lists have the
   * same `Guest` object for each guest that no gateway has sent yet.
   */
  readonly isRestored?: boolean;
  /** True if a guest is enforced, or may be: the stored guests were lost. */
  readonly hasEnforced?: boolean;
  /** True while the stored guests are lost, and it is not known which there were. */
  readonly isLost?: boolean;
  /** The enforced guests that have a stand-in, because the store has lost their policies. */
  readonly lost?: readonly string[];
  /** Enforced guests of other hosts, which are closed on this host's links while they have no policy. */
  readonly closedForeign?: ReadonlySet<string>;
  /** The addresses of the other workloads. Undefined until a gateway has sent them. */
  readonly fleet?: FleetAddresses | undefined;
}

/** How far the guests' policies are in force. */
export interface GuestStatus {
  /** Guests that have a policy but no address that it applies to, sorted. */
  readonly unbound: readonly string[];
  /** Why the host cannot filter its guests' packets. Empty if it can. */
  readonly problem: string;
  /** What affects single guests. Absent if nothing does. */
  readonly gaps?: readonly GuestGap[];
  /** What the source checks have dropped lately. Absent if nothing. */
  readonly drops?: readonly SourceDrops[];
  /** Present if the source checks need the addresses of the other workloads. */
  readonly wantsFleetAddresses?: true;
  /** The backend's `learningBridges`, separated by commas. Absent if there are none. */
  readonly learningBridges?: string;
}

/** True if both statuses say the same. */
export function isSameStatus(a: GuestStatus, b: GuestStatus | undefined): boolean {
  return (
    a.problem === b?.problem &&
    a.unbound.join() === b.unbound.join() &&
    isSameGuestGaps(a.gaps, b.gaps) &&
    isSameSourceDrops(a.drops, b.drops) &&
    a.learningBridges === b.learningBridges &&
    a.wantsFleetAddresses === b.wantsFleetAddresses
  );
}

/** The result of `GuestEnforcer.check`. */
export interface GuestCheck extends DriftReport {
  /** Why the rules could not be installed, read or repaired. */
  readonly error?: string | undefined;
  /** True if bodies that were stored or accepted are left out, because the host refused them. */
  readonly hasRefused: boolean;
}

/** A gateway's permission to go on taking over ClusterIPs. */
export interface ClusterLeaseGrant {
  /** 0 withdraws the permission. */
  readonly durationMs: number;
}

/** What the host's own session means for its pods. */
export interface HostState {
  /** The host's policy. Undefined if it has none, or if a newer one is known to exist. */
  readonly policy: WorkloadPolicy | undefined;
  readonly hasSession: boolean;
  /** The session's latest grant. */
  readonly clusterLease?: ClusterLeaseGrant | undefined;
}

/** Binds guests to their addresses, and keeps the kernel's rules for them current. */
export interface GuestEnforcer {
  /**
   * Replaces the guests, and resolves once the kernel has their rules. Returns the bodies that the
   * host refused, with its error output. If there are any, nothing has changed. A host failure
   * rejects with AgentError `backend-unavailable`.
   */
  apply(list: GuestList): Promise<ReadonlyMap<BodyDigest, string>>;
  /** True while the guest is running here. Its policy is then kept, even if it is deregistered. */
  isRunning(workload: string): boolean;
  /** Takes the current state of the host, changed or not. */
  followHost?(state: HostState): void;
  /**
   * Takes the routes that the host's policy holds for its pods. If the table lacks them, it returns a
   * promise that resolves once they are installed, or have failed.
   */
  followNodeRoutes?(policy: WorkloadPolicy | undefined): Promise<void> | undefined;
  status(): GuestStatus;
  /** Why the last list must not be acknowledged although `apply` took it. `apply` tries again. */
  readonly hostFault?: HostFault | undefined;
  /** Repeats a failed install, repairs drift and looks for packets that skip the table. Never rejects. */
  check(retriesRefused: boolean): Promise<GuestCheck>;
  /** Returns the nft and kernel versions, if known. Never rejects. */
  validatorVersion(): Promise<string | undefined>;
  /**
   * Calls `needsCheck` when another process changes the rules, or with the error when work outside
   * `apply` and `check` fails. Returns a function that stops this.
   */
  watchTable(needsCheck: (error?: string, mayBeAltered?: boolean) => void): () => void;
  /** Calls `changed` after a binding or the status changes. Returns a function that stops this. */
  watch(changed: () => void): () => void;
}
