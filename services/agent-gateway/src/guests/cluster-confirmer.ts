import { pause, type Task } from "@ringwall/actor";
import type { BodyCache } from "../content/body-cache.ts";
import type { GatewayContext } from "../context.ts";
import { DEAD_INTERVALS } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { DownSender } from "../session/down-sender.ts";
import { EndpointCheck, isHeld } from "./endpoint-check.ts";
import type { HostedGuests } from "./hosted-guests.ts";

/** How old the registrar's notice may be, and how long a check may take. */
const RENEWAL = { noticeMs: 15_000, checkMs: 15_000 } as const;
/** The limits for a node whose lease may have lapsed. The registrar writes a notice every 5 s. */
const RETURN = { noticeMs: 7000, checkMs: 3000 } as const;

/** An agent's lease lasts for `DEAD_INTERVALS` pulses, and at least this long. */
const MIN_CLUSTER_LEASE_MS = 30_000;

/** A node that comes from a faster gateway looks held until this one has read as far. */
const HOLD_GRACE_MS = 2000;

const POLL_INTERVAL_MS = 250;

interface ClusterConfirmerDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly bodies: BodyCache;
  readonly downs: DownSender;
  /** Returns the guests of each open session that has any. */
  readonly nodes: () => Iterable<HostedGuests>;
}

/** What a session knows about its node's lease. Times are monotonic. */
interface ClusterLeaseState {
  /** When the last confirmation ends. A new session assumes that the lease has lapsed. */
  endMs: number;
  heldSinceMs: number | undefined;
  check: EndpointCheck | undefined;
}

/**
 * Grants and ends the lease under which a node routes ClusterIPs. Each confirmation needs a recent
 * notice that REGISTRY follows the cluster, and an `EndpointCheck` that the node follows REGISTRY.
 * See ADR 37.
 */
export class ClusterConfirmer {
  readonly #deps: ClusterConfirmerDeps;
  readonly #leases = new WeakMap<HostedGuests, ClusterLeaseState>();
  /** The nodes whose check or grace period is running. */
  readonly #undecided = new Set<HostedGuests>();
  #isPolling = false;
  #wasHeld = false;

  constructor(deps: ClusterConfirmerDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#deps.logs.cluster.start(() => {
      for (const hosted of this.#deps.nodes()) this.onProgress(hosted);
    });
  }

  /** Call when a node's regular pulse is due. Returns true if it has sent one. */
  renew(hosted: HostedGuests | undefined): boolean {
    return hosted !== undefined && this.#decide(hosted);
  }

  /** Call when a node may have become current. A lapsed lease does not wait for the next pulse. */
  onProgress(hosted: HostedGuests): void {
    if (this.#undecided.has(hosted) || !this.#isLeased(hosted)) this.#decide(hosted);
  }

  /** Call when a hold of the control plane may have begun. */
  onLogsMoved(): void {
    const wasHeld = this.#wasHeld;
    this.#wasHeld = this.#deps.logs.held !== "";
    if (this.#wasHeld && !wasHeld) for (const hosted of this.#deps.nodes()) this.#decide(hosted);
  }

  /** Confirms or ends the lease, now or once that is decided. Returns true if it has sent a pulse. */
  #decide(hosted: HostedGuests): boolean {
    this.#undecided.delete(hosted);
    if (!hosted.takesGuests || !hosted.link.presence.isOpen) return false;
    const lease = this.#leaseOf(hosted);
    if (isHeld(hosted, this.#deps.logs)) return this.#endAfterGrace(hosted, lease);
    lease.heldSinceMs = undefined;
    return this.#confirmIfCurrent(hosted, lease);
  }

  #endAfterGrace(hosted: HostedGuests, lease: ClusterLeaseState): boolean {
    const nowMs = this.#nowMs;
    lease.check = undefined;
    lease.heldSinceMs ??= nowMs;
    if (nowMs - lease.heldSinceMs < HOLD_GRACE_MS) {
      this.#decideLater(hosted);
      return false;
    }
    lease.endMs = nowMs;
    this.#deps.downs.sendPulse(hosted.link, 0, "end");
    return true;
  }

  #confirmIfCurrent(hosted: HostedGuests, lease: ClusterLeaseState): boolean {
    const { context, logs, bodies, downs } = this.#deps;
    const nowMs = this.#nowMs;
    const { noticeMs, checkMs } = this.#isLeased(hosted) ? RENEWAL : RETURN;
    const knowsLogs = logs.loading === "" && logs.knowsHold;
    const knowsCluster = nowMs - logs.cluster.noticeMs <= noticeMs;
    const knowsGuests = hosted.claimsDue === 0 && hosted.members.size > 0;
    if (!knowsLogs || !knowsCluster || !knowsGuests) {
      lease.check = undefined;
      return false;
    }
    if (lease.check === undefined || nowMs - lease.check.beganMs > checkMs) {
      lease.check = new EndpointCheck(hosted, logs, bodies, nowMs);
    }
    if (!lease.check.advance()) {
      this.#decideLater(hosted);
      return false;
    }
    lease.check = undefined;
    lease.endMs = nowMs + Math.max(MIN_CLUSTER_LEASE_MS, context.heartbeatMs * DEAD_INTERVALS);
    downs.sendPulse(hosted.link, 0, "confirm");
    return true;
  }

  #decideLater(hosted: HostedGuests): void {
    this.#undecided.add(hosted);
    if (!this.#isPolling) this.#deps.context.tasks.start(this.#poll());
  }

  *#poll(): Task<void> {
    this.#isPolling = true;
    while (this.#undecided.size > 0) {
      yield* pause(POLL_INTERVAL_MS);
      for (const hosted of [...this.#undecided]) this.#decide(hosted);
    }
    this.#isPolling = false;
  }

  #isLeased(hosted: HostedGuests): boolean {
    return this.#nowMs < this.#leaseOf(hosted).endMs;
  }

  #leaseOf(hosted: HostedGuests): ClusterLeaseState {
    const known = this.#leases.get(hosted);
    if (known !== undefined) return known;
    const lease = { endMs: Number.NEGATIVE_INFINITY, heldSinceMs: undefined, check: undefined };
    this.#leases.set(hosted, lease);
    return lease;
  }

  get #nowMs(): number {
    return this.#deps.context.moment().monotonicMs;
  }
}
