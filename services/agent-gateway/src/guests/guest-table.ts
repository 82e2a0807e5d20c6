import { create } from "@bufbuild/protobuf";
import { copyInputs, copyString } from "@ringwall/streams";
import { type GuestClaims, type Hello, HelloSchema, isWorkloadId, toHex } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import { initialSyncState } from "../session/initial-sync-state.ts";
import { NO_REFUSALS } from "../session/refusals.ts";
import type { Guest, Session } from "../session/session.ts";
import { SessionStatus } from "../status/session-status.ts";
import type { StatusWriter } from "../status/status-writer.ts";
import { HostedGuests } from "./hosted-guests.ts";

const NO_CLAIM = create(HelloSchema);

interface GuestTableDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly bodies: BodyCache;
  readonly pages: StatusWriter;
  /** Returns the highest session number under which another gateway lists a workload. */
  readonly listedSession: (workload: string) => number;
  /** Called when a host's guests need to be evaluated or pushed. */
  readonly changed: (hosted: HostedGuests) => void;
  /** Called when a guest becomes a member, and when a member's record has changed or is gone. */
  readonly recordChanged: (hosted: HostedGuests, guest: Guest) => void;
  /** Called when a guest stops being a member of its host's session. */
  readonly unassigned: (guest: Guest) => void;
}

/**
 * The guests of this gateway's sessions. Only the registry makes a workload a member of a session.
 * An agent's claim says what the agent holds, and never entitles it to a policy.
 */
export class GuestTable {
  readonly #deps: GuestTableDeps;
  /** By host. A session has an entry if its agent takes guests or the registry gives it one. */
  readonly #hosts = new Map<string, HostedGuests>();
  /** The members of all sessions, by id. */
  readonly #members = new Map<string, Guest>();

  constructor(deps: GuestTableDeps) {
    this.#deps = deps;
  }

  /** The guests that this gateway lists, including those of offline hosts. */
  get listed(): ReadonlyMap<string, Guest> {
    return this.#members;
  }

  /** Returns a guest whose host has an open session. */
  get(workload: string): Guest | undefined {
    const guest = this.#members.get(workload);
    return guest?.presence.isOpen === true ? guest : undefined;
  }

  /** Returns the guests of a listed session, if it has any or takes them. */
  of(session: Session): HostedGuests | undefined {
    const hosted = this.#hosts.get(session.agent.workload);
    return hosted?.link === session ? hosted : undefined;
  }

  /** Adds the guests of a session that has just opened. `claims` are those of its Hello. */
  open(session: Session, claims: GuestClaims | undefined): void {
    if (claims === undefined) {
      this.reviewHost(session);
      return;
    }
    const hosted = new HostedGuests(session, claims, this.#deps.bodies);
    hosted.claimsDue = Math.max(claims.total, claims.claims.length);
    this.#hosts.set(session.agent.workload, hosted);
    this.addClaims(hosted, claims);
  }

  /** Records what the agent holds. Claims beyond the announced number are ignored. */
  addClaims(hosted: HostedGuests, { claims }: GuestClaims): void {
    const { context, logs } = this.#deps;
    const expected = claims.slice(0, hosted.claimsDue);
    hosted.claimsDue -= expected.length;
    hosted.claimedMs = context.moment().monotonicMs;
    const host = hosted.link.agent.workload;
    for (const { workload, claim, instance, closingInputs, inForce } of expected) {
      const isRepeated = hosted.members.has(workload) || hosted.unassigned.has(workload);
      if (isRepeated || !isWorkloadId(workload)) continue;
      if (closingInputs !== undefined) {
        hosted.link.sync.setClosing(copyString(workload), copyInputs(closingInputs));
        if (claim === undefined) continue;
      }
      const guest = this.#create(hosted.link, workload, claim ?? NO_CLAIM, instance);
      guest.placement.inForce = toHex(inForce);
      if (guest.sync.has.version > 0 || guest.sync.enforces) logs.noteAgentPolicy(host);
      hosted.unassigned.set(guest.agent.workload, guest);
      hosted.dirty.add(guest);
      if (logs.registry.isGuestOf(workload, host)) this.#assign(hosted, workload);
      else if (logs.registry.has(workload)) context.outbox.count("ringwall_foreign_guests_total");
    }
    this.reviewHost(hosted.link);
  }

  /** Makes an open session's members match the registry, after the host's own record changed. */
  reviewHost(session: Session): void {
    const { registry } = this.#deps.logs;
    const host = session.agent.workload;
    for (const guest of this.of(session)?.members.values() ?? []) {
      if (!registry.isGuestOf(guest.agent.workload, host)) this.#unassign(guest);
    }
    for (const workload of registry.guests.of(host)) this.#assignIfMissing(session, workload);
    const hosted = this.of(session);
    if (hosted !== undefined) this.#deps.changed(hosted);
  }

  /** Handles a workload's changed record. `host` is the open session of its host, if it has one. */
  reviewGuest(workload: string, host: Session | undefined): void {
    const { registry } = this.#deps.logs;
    const guest = this.#members.get(workload);
    if (guest !== undefined) {
      guest.status.endTicket();
      const hosted = this.of(guest.link);
      if (hosted !== undefined) this.#deps.recordChanged(hosted, guest);
      if (!registry.isGuestOf(workload, guest.link.agent.workload)) {
        guest.placement.hasLeft = !registry.has(workload);
        this.#unassign(guest);
      }
      this.markDirty(guest);
    }
    if (host !== undefined) this.#assignIfMissing(host, workload);
  }

  /** Unassigns all guests after REGISTRY was lost. Their hosts keep their policies. */
  unassignAll(): void {
    for (const guest of this.#members.values()) this.#unassign(guest);
  }

  /** Queues the hosts that want the fleet's addresses, after those have changed. */
  reviewAddresses(): void {
    for (const hosted of this.#hosts.values()) {
      if (hosted.wantsAddresses) this.#deps.changed(hosted);
    }
  }

  /** Queues a workload for evaluation, if it is the guest of an open session. */
  reevaluate(workload: string): void {
    const guest = this.get(workload);
    if (guest !== undefined) this.markDirty(guest);
  }

  /** Queues a guest for evaluation. */
  markDirty(guest: Guest): void {
    const hosted = this.of(guest.link);
    if (hosted === undefined) return;
    hosted.dirty.add(guest);
    this.#deps.changed(hosted);
  }

  /** Removes the guests of a session that is no longer listed. */
  forget(session: Session): void {
    const hosted = this.of(session);
    if (hosted === undefined) return;
    for (const guest of hosted.all) hosted.setOnHost(guest, undefined);
    for (const guest of hosted.members.values()) this.#unassign(guest);
    this.#hosts.delete(session.agent.workload);
  }

  #assignIfMissing(session: Session, workload: string): void {
    const host = session.agent.workload;
    if (!this.#deps.logs.registry.isGuestOf(workload, host)) return;
    const hosted = this.of(session) ?? new HostedGuests(session, undefined, this.#deps.bodies);
    this.#hosts.set(host, hosted);
    // A guest's claim may still be on its way, and the guest's state must start from that claim.
    const isClaimDue = hosted.claimsDue > 0 && !hosted.unassigned.has(workload);
    if (!isClaimDue && !hosted.members.has(workload)) this.#assign(hosted, workload);
  }

  #assign(hosted: HostedGuests, workload: string): void {
    const guest =
      hosted.unassigned.get(workload) ?? this.#create(hosted.link, workload, NO_CLAIM, "");
    guest.placement.hasLeft = false;
    hosted.unassigned.delete(workload);
    hosted.departed.delete(guest);
    hosted.addMember(guest);
    this.#members.set(guest.agent.workload, guest);
    this.#deps.pages.add(guest);
    this.#deps.recordChanged(hosted, guest);
    this.markDirty(guest);
  }

  #unassign(guest: Guest): void {
    const { workload } = guest.agent;
    const hosted = this.of(guest.link);
    this.#members.delete(workload);
    this.#deps.pages.remove(guest);
    this.#deps.unassigned(guest);
    hosted?.removeMember(guest);
    if (hosted?.takesGuests === true) hosted.unassigned.set(workload, guest);
  }

  #create(link: Session, workload: string, claim: Hello, instance: string): Guest {
    const sync = initialSyncState(claim, NO_REFUSALS, false);
    const claimed = sync.has.digest;
    return {
      link,
      agent: {
        ...link.agent,
        workload: copyString(workload),
        // The row must outrank one that a former host left behind, whose session may be newer.
        session: Math.max(link.agent.session, this.#deps.listedSession(workload) + 1),
      },
      sync,
      presence: link.presence,
      status: new SessionStatus(),
      placement: {
        instance,
        sentInstance: instance,
        claimed,
        inForce: "",
        delivered: undefined,
        widened: undefined,
        onHost: undefined,
        setsOnHost: undefined,
        sentSets: undefined,
        hasLeft: false,
      },
    };
  }
}
