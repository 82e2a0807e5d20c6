import { AgentState, type Inputs } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import { objectsOf } from "../content/body-objects.ts";
import type { Logs } from "../logs/logs.ts";
import { decideAction, isMemberHeld } from "../session/decision.ts";
import type { Guest, Member } from "../session/session.ts";
import type { HostedGuests } from "./hosted-guests.ts";

/**
 * Waits until a node's routes for ClusterIPs have every change that the gateway had read when the
 * check began. Later changes do not count, so a check ends under steady churn too.
 */
export class EndpointCheck {
  /** Monotonic. */
  readonly beganMs: number;
  readonly #hosted: HostedGuests;
  readonly #logs: Logs;
  readonly #bodies: BodyCache;
  readonly #revision: number;
  /** The guests that have not passed yet. */
  readonly #waiting: Guest[];

  constructor(hosted: HostedGuests, logs: Logs, bodies: BodyCache, nowMs: number) {
    this.beganMs = nowMs;
    this.#hosted = hosted;
    this.#logs = logs;
    this.#bodies = bodies;
    this.#revision = logs.cluster.revision;
    this.#waiting = [...hosted.all];
  }

  /** Checks guests until one is behind, and then the node. Returns true if none is. No guest passes twice. */
  advance(): boolean {
    for (let guest = this.#waiting.pop(); guest !== undefined; guest = this.#waiting.pop()) {
      if (this.#passes(guest)) continue;
      this.#waiting.push(guest);
      return false;
    }
    return this.#passesNode();
  }

  /** The node's own policy counts if a pod takes routes from it. */
  #passesNode(): boolean {
    const { link, all } = this.#hosted;
    if (!link.agent.profile.takesNodeRoutes) return true;
    if (this.#hasEndpoints(link, link.sync.has.digest !== "")) return true;
    return ![...all].some((guest) => mayRoute(guest, "namesNodeRoutes"));
  }

  #passes(guest: Guest): boolean {
    const { members, unassigned } = this.#hosted;
    const { workload } = guest.agent;
    // A guest that the registry does not assign to the node gets no updates.
    if (members.get(workload) !== guest)
      return unassigned.get(workload) !== guest || !mayRoute(guest);
    if (!mayRoute(guest)) return this.#getsNoOldEndpoints(guest);
    const { delivered, onHost } = guest.placement;
    return this.#hasEndpoints(guest, delivered !== undefined && onHost !== undefined);
  }

  #hasEndpoints(member: Member, isAcknowledged: boolean): boolean {
    const { agent, sync } = member;
    if (this.#logs.versions.refused.has(agent.workload)) return false;
    if (decideAction(member, this.#logs).kind === "synced") return this.#isRendered(agent.workload);
    // Its newest policy is on the way, but the one that it has acknowledged may be new enough.
    return isAcknowledged && this.#covers(sync.inputs);
  }

  /** A guest without such routes may be stuck at no cost, unless its next policy has old ones. */
  #getsNoOldEndpoints({ agent, placement }: Guest): boolean {
    const { heads, refused } = this.#logs.versions;
    const digest = heads.get(agent.workload)?.digest ?? "";
    if (digest === placement.onHost?.digest) return true;
    const body = digest === "" ? undefined : this.#bodies.get(digest);
    if (body !== undefined && !objectsOf(body).hasClusterRoutes) return true;
    return refused.has(agent.workload) ? digest === "" : this.#isRendered(agent.workload);
  }

  #isRendered(workload: string): boolean {
    return this.#covers(this.#logs.versions.reachedBy(workload));
  }

  #covers(inputs: Inputs | undefined): boolean {
    if (inputs?.generation !== this.#logs.config.generation) return false;
    return inputs.registryRevision >= this.#revision && this.#logs.hasInputs(inputs);
  }
}

/** True if the control plane, the node, or one of its pods with routes for ClusterIPs is held. */
export function isHeld({ link, members }: HostedGuests, logs: Logs): boolean {
  if (isMemberHeld(link, logs)) return true;
  for (const guest of members.values()) {
    if (guest.status.state === AgentState.HELD && mayRoute(guest)) return true;
  }
  return false;
}

/** True unless the policy in the node's kernel is known to have no route of this kind. */
function mayRoute(
  { placement, sync }: Guest,
  kind: "hasClusterRoutes" | "namesNodeRoutes" = "hasClusterRoutes",
): boolean {
  if (sync.pending.length > 0) return true;
  return placement.onHost?.[kind] ?? (sync.has.version > 0 || sync.misses > 0);
}
