import { wideSetsOf } from "@ringwall/streams";
import { AgentState } from "@ringwall/wire";
import { GIVEN_UP_PER_GUEST } from "../limits.ts";
import type { GuestRecord } from "../logs/guest-index.ts";
import type { Logs } from "../logs/logs.ts";
import type { Guest, Member, Session } from "../session/session.ts";
import { recordToSend, whyNotForInstance } from "./guest-decision.ts";
import type { HostedGuests, ReadyHead } from "./hosted-guests.ts";
import { hasWideSets, namesWideSets } from "./wide-delivery.ts";

/** The addresses that a container guest has given up, and that policies on its host may still allow. */
interface GivenUp {
  /** Each address, with the REGISTRY revision from which the guest lacks it. */
  readonly addresses: Map<string, number>;
  /** The guest may have given up further addresses up to this revision; 0 if all are known. */
  unknownUpTo: number;
}

/**
 * Orders the addresses of container guests and the policies of their peers, which are the host and
 * all its guests. An agent closes an address whose container is not the guest that it was told has
 * it, so it must be told of every address that a peer allows.
 *
 * For example, `job` ends, and `web` starts at its address. The heads of `job` keep listing that
 * address until `db` has acknowledged a policy that was rendered without it.
 *
 * A new session does not know which addresses the agent was told before. It holds back a guest that
 * the agent has claimed, until the peers' policies are acknowledged or go in the same push.
 */
export class AddressHandover {
  readonly #logs: Logs;
  readonly #requeue: (hosted: HostedGuests) => void;
  /** The record that each container guest had at the last `noteRecord`. */
  readonly #seen = new WeakMap<Guest, GuestRecord | undefined>();
  readonly #waiting = new Map<Session, { hosted: HostedGuests; guests: Map<Guest, GivenUp> }>();

  /** `requeue` is called when a host may have stopped waiting. */
  constructor(logs: Logs, requeue: (hosted: HostedGuests) => void) {
    this.#logs = logs;
    this.#requeue = requeue;
  }

  /** Call when a guest becomes a member, and for each change of its record. A peer may allow any of them. */
  noteRecord(hosted: HostedGuests, guest: Guest): void {
    const record = this.#ownRecord(guest);
    const isFirst = !this.#seen.has(guest);
    if (!hosted.takesGuests || !hosted.link.presence.isOpen) return;
    if (isFirst && (record === undefined || record.project === "")) return;
    const revision = record?.revision ?? this.#logs.registryRevision;
    const waiting = this.#waiting.get(hosted.link) ?? { hosted, guests: new Map<Guest, GivenUp>() };
    const givenUp = waiting.guests.get(guest) ?? { addresses: new Map(), unknownUpTo: 0 };
    const before = this.#seen.get(guest);
    for (const address of before?.project ? addressesOf(before) : [])
      givenUp.addresses.set(address, revision);
    for (const address of addressesOf(record)) givenUp.addresses.delete(address);
    if ((isFirst && guest.sync.has.version > 0) || givenUp.addresses.size > GIVEN_UP_PER_GUEST) {
      givenUp.addresses.clear();
      givenUp.unknownUpTo = revision;
    }
    this.#seen.set(guest, record);
    widen(guest, record, givenUp, guest.placement.widened ?? before);
    waiting.guests.set(guest, givenUp);
    this.#waiting.set(hosted.link, waiting);
  }

  /** True if the host must not be told yet that the guest is gone. */
  isWaiting(guest: Guest): boolean {
    return this.#waiting.get(guest.link)?.guests.has(guest) === true;
  }

  /** Ends the wait for the addresses that no peer allows any more, and marks their guests as dirty. */
  release(hosted: HostedGuests): void {
    const guests = this.#waiting.get(hosted.link)?.guests;
    if (guests === undefined) return;
    const applied = Math.min(...peersOf(hosted).map((peer) => this.#appliedRevision(peer)));
    for (const [guest, givenUp] of guests) {
      const { addresses } = givenUp;
      const count = addresses.size;
      for (const [address, revision] of addresses) {
        if (revision <= applied) addresses.delete(address);
      }
      if (givenUp.unknownUpTo <= applied) givenUp.unknownUpTo = 0;
      const isDone = addresses.size === 0 && givenUp.unknownUpTo === 0;
      if (isDone) guests.delete(guest);
      else if (addresses.size === count) continue;
      widen(guest, this.#seen.get(guest), givenUp, undefined);
      hosted.dirty.add(guest);
    }
    if (guests.size === 0) this.#waiting.delete(hosted.link);
  }

  /** Returns the ready heads that may go in the host's next push. A quarantine waits for nothing. */
  findSendable(hosted: HostedGuests): [Guest, ReadyHead][] {
    const ready = [...hosted.ready];
    if (ready.every(([, { record }]) => record.project === "")) return ready;
    const guests = this.#waiting.get(hosted.link)?.guests ?? new Map<Guest, GivenUp>();
    const unknownUpTo = Math.max(0, ...[...guests.values()].map((each) => each.unknownUpTo));
    const arePeersReady = unknownUpTo === 0 || this.#arePeersReady(hosted, unknownUpTo);
    const untoldSince = this.#untoldSince(hosted);
    return ready.filter(([guest, { record, body }]) => {
      if (record.project === "") return true;
      if (body.quarantines !== "" && body.quarantines !== guest.placement.onHost?.quarantines)
        return true;
      const { inputs } = this.#logs.versions;
      if (Number(inputs?.registryRevision ?? 0n) >= untoldSince) return false;
      return arePeersReady || (guests.get(guest)?.unknownUpTo ?? 0) === 0;
    });
  }

  /** Call when the log may be rendered further. */
  onRendered(): void {
    for (const { hosted } of this.#waiting.values()) this.#requeue(hosted);
  }

  /** Call when a host may have acknowledged its own policy. */
  onHostProgress(session: Session): void {
    const waiting = this.#waiting.get(session);
    if (waiting !== undefined) this.#requeue(waiting.hosted);
  }

  /** Forgets a session that has ended. */
  forget(session: Session): void {
    this.#waiting.delete(session);
  }

  #ownRecord({ agent, link }: Guest): GuestRecord | undefined {
    const record = this.#logs.registry.guests.get(agent.workload);
    return record?.host === link.agent.workload ? record : undefined;
  }

  /** Returns the REGISTRY revision that a member's head, and every later one, takes into account. */
  #renderedRevision({ agent }: Member): number {
    const { versions } = this.#logs;
    const reached = versions.reachedBy(agent.workload);
    if (versions.blocked !== "" || reached?.generation !== this.#logs.config.generation) return 0;
    return this.#logs.hasInputs(reached) ? Number(reached.registryRevision) : 0;
  }

  /** False if a guest's wide sets may be older than the last render. */
  #hasRenderedSets(member: Member): boolean {
    if (member.link === undefined || !namesWideSets(member)) return true;
    const { lastBatch, wideList } = this.#logs.versions;
    return wideList?.digest === wideSetsOf(lastBatch) && hasWideSets(member, this.#logs);
  }

  /** Returns the REGISTRY revision that the policy in force for a member takes into account. */
  #appliedRevision(member: Member): number {
    const { agent, sync } = member;
    const { heads, refused } = this.#logs.versions;
    const rendered = this.#renderedRevision(member);
    const isIdle = sync.pending.length === 0;
    if (isIdle && sync.has.version === 0) return rendered;
    // The head of a refused workload is an amended old body.
    const head = refused.has(agent.workload) ? undefined : heads.get(agent.workload);
    if (isIdle && sync.has.digest === head?.digest && this.#hasRenderedSets(member))
      return rendered;
    // Under steady change a member never has its head, but the one that it has may be new enough.
    const isInStep = sync.misses === 0 && sync.reached?.generation === this.#logs.config.generation;
    return isInStep ? Math.min(rendered, Number(sync.reached?.registryRevision ?? 0n)) : 0;
  }

  /**
   * True if no peer's policy from `revision` is still on its way to the next push. A peer that is
   * stuck is not waited for, because the guests that are held back would get no policy either.
   */
  #arePeersReady(hosted: HostedGuests, revision: number): boolean {
    const { link, members } = hosted;
    const { state } = link.status;
    const isHostStuck = state !== AgentState.SYNCED && state !== AgentState.PENDING;
    const isHostBehind = this.#appliedRevision(link) < revision;
    if (isHostBehind && (!isHostStuck || link.sync.pending.length > 0)) return false;
    if (peersOf(hosted).some((peer) => this.#renderedRevision(peer) < revision)) return false;
    return ![...members.values()].some(
      (guest) => this.#isOnItsWay(hosted, guest) && this.#appliedRevision(guest) < revision,
    );
  }

  /** Returns the lowest revision from which a policy may allow an address that the next push lacks. */
  #untoldSince(hosted: HostedGuests): number {
    let since = Number.POSITIVE_INFINITY;
    for (const id of this.#logs.registry.guests.containersOf(hosted.link.agent.workload)) {
      const guest = hosted.members.get(id);
      const record = guest && recordToSend(guest, this.#logs);
      if (guest === undefined || record === undefined || record.addresses === "") continue;
      if (guest.placement.delivered !== record && this.#isOnItsWay(hosted, guest))
        since = Math.min(since, record.sinceRevision);
    }
    return since;
  }

  /** True if a member's head will be ready once the gateway has read more. */
  #isOnItsWay(hosted: HostedGuests, guest: Guest): boolean {
    const { agent } = guest;
    const { heads, refused, waiting } = this.#logs.versions;
    if (refused.has(agent.workload)) return false;
    if (waiting.has(agent.workload)) return true;
    if (hosted.loading.has(guest) || whyNotForInstance(guest, this.#logs) !== "") return true;
    const since = this.#ownRecord(guest)?.sinceRevision ?? 0;
    return !heads.get(agent.workload)?.digest && this.#renderedRevision(guest) < since;
  }
}

function peersOf({ link, members }: HostedGuests): Member[] {
  return [link, ...members.values()];
}

function addressesOf(record: GuestRecord | undefined): string[] {
  return record?.addresses ? record.addresses.split(",") : [];
}

/** Adds the given-up addresses to what a guest is sent. Keeping an equal `former` saves a push. */
function widen(
  { placement }: Guest,
  record: GuestRecord | undefined,
  givenUp: GivenUp,
  former: GuestRecord | undefined,
): void {
  if (record === undefined || givenUp.addresses.size === 0) {
    placement.widened = undefined;
    return;
  }
  const addresses = [...addressesOf(record), ...givenUp.addresses.keys()].sort().join();
  const isSame =
    former?.instance === record.instance && addressesOf(former).sort().join() === addresses;
  placement.widened = isSame ? former : { ...record, addresses };
}
