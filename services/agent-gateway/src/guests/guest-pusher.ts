import { type GuestToSend, inForceDigest, setsByDigest } from "@ringwall/rendered";
import { AgentState, EnforcementMode, memoize } from "@ringwall/wire";
import { objectsOf } from "../content/body-objects.ts";
import type { PolicyCaches } from "../content/policy-caches.ts";
import type { GatewayContext } from "../context.ts";
import { GUEST_PUSH_MEMBERS, GUESTS_PER_PUSH, MESSAGE_BYTES } from "../limits.ts";
import type { GuestRecord } from "../logs/guest-index.ts";
import type { Logs } from "../logs/logs.ts";
import type { ChangeTraces } from "../session/change-traces.ts";
import { ChunkedSender } from "../session/chunked-sender.ts";
import { isMemberHeld } from "../session/decision.ts";
import type { DownSender } from "../session/down-sender.ts";
import type { DuePush, Reconciler } from "../session/reconciler.ts";
import type { Guest } from "../session/session.ts";
import type { GuestMarkWriter } from "../status/guest-mark-writer.ts";
import type { AddressHandover } from "./address-handover.ts";
import { encodePush, splitList } from "./encode-push.ts";
import { takeForeignClosing } from "./foreign-closing.ts";
import type { Gatherer } from "./gatherer.ts";
import { coverageOf } from "./guest-coverage.ts";
import { hasDeparted, hasEarlierInstance, recordToSend } from "./guest-decision.ts";
import type { GuestListings } from "./guest-listings.ts";
import type { HostedGuests, PushInFlight, ReadyHead, SentHead } from "./hosted-guests.ts";
import { areCurrent, cutFor, hasWideSets } from "./wide-delivery.ts";

const NO_BYTES = new Uint8Array();

interface GuestPusherDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly content: PolicyCaches;
  readonly downs: DownSender;
  readonly reconciler: Reconciler;
  readonly gatherer: Gatherer;
  readonly handover: AddressHandover;
  readonly listings: GuestListings;
  readonly guestMarks: GuestMarkWriter;
  readonly traces: ChangeTraces;
}

/**
 * Collects the heads that the reconciler allows for a host's guests, and sends them together. One
 * push is in flight per host, so the gateway always knows which objects the host holds.
 */
export class GuestPusher {
  readonly #deps: GuestPusherDeps;
  /** Separate from the sender of snapshots, so that no host's own policy waits behind guests. */
  readonly #transfers: ChunkedSender;
  /** The hosts that list a foreign guest whose body is being loaded. */
  readonly #awaitingBodies = new Set<HostedGuests>();

  constructor(deps: GuestPusherDeps) {
    this.#deps = deps;
    this.#transfers = new ChunkedSender(deps.context, deps.downs);
  }

  /** Removes and returns the hosts that must be served again, now that a body has been loaded. */
  takeAwaitingBodies(): readonly HostedGuests[] {
    const hosts = [...this.#awaitingBodies];
    this.#awaitingBodies.clear();
    return hosts;
  }

  /** Evaluates a host's dirty guests, and sends the next push if it is due. */
  serve(hosted: HostedGuests): void {
    if (!hosted.link.presence.isOpen || hosted.claimsDue > 0) return;
    const { gatherer, handover } = this.#deps;
    handover.release(hosted);
    const evaluated = new Set<Guest>();
    for (const guest of hosted.dirty) {
      if (this.#hasAdvanced(hosted, guest)) {
        guest.status.setState(AgentState.PENDING, "");
        hosted.loading.delete(guest);
        hosted.advanced.add(guest);
      } else {
        this.#evaluate(hosted, guest);
        evaluated.add(guest);
      }
      gatherer.noteGuest(hosted, guest);
      hosted.dirty.delete(guest);
    }
    if (!this.#maySend(hosted)) {
      for (const guest of hosted.advanced) this.#evaluate(hosted, guest);
      gatherer.forget(hosted);
      return;
    }
    if (gatherer.shouldWait(hosted)) return;
    // A decision from an earlier step may no longer hold.
    for (const guest of [...hosted.ready.keys(), ...hosted.advanced, ...hosted.departed]) {
      if (!evaluated.has(guest)) this.#evaluate(hosted, guest);
    }
    this.#send(hosted);
  }

  /** True if a member lacks nothing but a new head or new wide sets, and its body is loaded. */
  #hasAdvanced(hosted: HostedGuests, guest: Guest): boolean {
    const { logs, content, guestMarks } = this.#deps;
    const { agent, status, sync } = guest;
    const wasSynced = status.enforcesLatestPolicy || guestMarks.of(hosted.link).isBehind(guest);
    if (!wasSynced || hosted.members.get(agent.workload) !== guest) return false;
    const digest = logs.versions.heads.get(agent.workload)?.digest ?? "";
    const hasNews = digest !== sync.sent.digest || !hasWideSets(guest, logs);
    return digest !== "" && hasNews && content.bodies.get(digest) !== undefined;
  }

  #evaluate(hosted: HostedGuests, guest: Guest): void {
    const { logs, reconciler, listings, handover } = this.#deps;
    const { workload } = guest.agent;
    hosted.advanced.delete(guest);
    hosted.loading.delete(guest);
    if (hosted.members.get(workload) === guest) {
      const record = guest.placement.delivered ?? logs.registry.guests.get(workload);
      const [listing, shared] = [listings.find(workload), logs.registry.shared.find(workload)];
      guest.status.setCoverage(coverageOf(hosted, workload, record, listing, shared));
      guest.status.setSourceDrops(hosted.drops.get(workload));
      guest.status.setOutdatedInstance(hasEarlierInstance(guest, logs));
      this.#retryWithNewSets(guest);
      const due = hosted.takesGuests ? reconciler.evaluate(guest) : undefined;
      const ready = due && this.#prepare(hosted, guest, due);
      if (ready && hosted.trustsClaims !== false && isInForce(guest, ready)) {
        this.#acceptClaim(hosted, guest, ready);
        return;
      }
      hosted.setReady(guest, ready);
      if (ready === undefined && this.#isLoading(guest, due)) hosted.loading.add(guest);
    } else if (
      hosted.unassigned.get(workload) === guest &&
      hasDeparted(guest, logs) &&
      !handover.isWaiting(guest)
    ) {
      hosted.departed.add(guest);
    } else {
      hosted.departed.delete(guest);
    }
  }

  /** Takes a guest's claim in place of a push and its acknowledgement. */
  #acceptClaim(hosted: HostedGuests, guest: Guest, ready: ReadyHead): void {
    if (hosted.trustsClaims === undefined) {
      hosted.setReady(guest, undefined);
      hosted.unconfirmed.add(guest);
      return;
    }
    guest.placement.inForce = "";
    guest.placement.sentSets = ready.wideSets;
    guest.sync.confirm(ready.head);
    hosted.setDelivered(guest, ready);
    guest.status.touch();
    this.#evaluate(hosted, guest);
  }

  /** A body that the host has refused is another one with other members. */
  #retryWithNewSets(guest: Guest): void {
    const { sync, placement } = guest;
    if (sync.refusals.size === 0 || sync.pending.length > 0 || !placement.sentSets) return;
    if (!areCurrent(placement.sentSets, this.#deps.logs)) sync.forgetRefusals();
  }

  /** True if the guest's new body or its claimed one is being read, and no read of it has failed. */
  #isLoading({ agent, sync, placement }: Guest, due: DuePush | undefined): boolean {
    const { logs, content } = this.#deps;
    if (due !== undefined) return content.bodies.isLoading(placement.claimed);
    if (content.bodies.pending === 0) return false;
    const digest = logs.versions.heads.get(agent.workload)?.digest ?? "";
    return digest !== sync.sent.digest && content.bodies.isLoading(digest);
  }

  /** Returns undefined while the body that the guest has claimed is being loaded, or its wide sets are not known. */
  #prepare(hosted: HostedGuests, guest: Guest, { head, body, as }: DuePush): ReadyHead | undefined {
    const { logs, reconciler, guestMarks } = this.#deps;
    guestMarks.of(hosted.link).noteMode(guest, body.policy.mode);
    const record = recordToSend(guest, logs);
    const { claimed } = guest.placement;
    if (claimed !== "") {
      const base = reconciler.loadBase(guest, claimed);
      if (base === "wait") return undefined;
      hosted.setOnHost(guest, base === "none" ? undefined : objectsOf(base));
    }
    const cut = cutFor(guest, objectsOf(body), logs);
    if (!cut.ok) {
      reconciler.withhold(guest, cut.reason);
      return undefined;
    }
    return (
      record && {
        head,
        record,
        body: objectsOf(body),
        inputs: cut.value.inputs,
        wideSets: cut.value.wideSets,
        policy: cut.value.policy,
        enforces: body.policy.mode === EnforcementMode.ENFORCED,
        isWhole: as === "snapshot",
      }
    );
  }

  #maySend({ link, takesGuests, inFlight }: HostedGuests): boolean {
    const { logs, reconciler } = this.#deps;
    const isTrusted = logs.loading === "" && logs.held === "" && !reconciler.isStopped;
    const isRegistered = logs.registry.has(link.agent.workload);
    return takesGuests && inFlight === undefined && isTrusted && isRegistered;
  }

  #send(hosted: HostedGuests): void {
    const { context, logs, content, traces, handover } = this.#deps;
    const networks = logs.registry.guests.networksOf(hosted.link.agent.workload);
    // A held host may have newer networks and addresses than the registry.
    const mayTell = !isMemberHeld(hosted.link, logs);
    const hasNewNetworks = mayTell && networks !== hosted.networks;
    const closing = takeForeignClosing(hosted, logs, content.bodies, () =>
      this.#awaitingBodies.add(hosted),
    );
    const foreign = closing.closeForeign.length + closing.openForeign.length;
    hosted.compareAddresses(logs.addresses.list);
    const fleetAddresses =
      mayTell && hosted.wantsAddresses ? logs.addresses.changeSince(hosted.addresses) : undefined;
    const ready = handover.findSendable(hosted);
    const guests = ready.length + hosted.departed.size + foreign;
    if (guests === 0 && !hasNewNetworks && fleetAddresses === undefined) return;
    const gone = [...hosted.departed].slice(0, GUESTS_PER_PUSH);
    const taken = takeForOnePush(ready, hosted);
    const held = taken.flatMap(([{ placement }, { isWhole }]) =>
      isWhole || placement.onHost?.wideNames !== "" ? [] : placement.onHost.policy,
    );
    const heads = taken.map(([guest, head]) => this.#track(hosted, guest, head));
    for (const guest of gone) {
      guest.placement.inForce = "";
      hosted.departed.delete(guest);
      hosted.unassigned.delete(guest.agent.workload);
      hosted.setOnHost(guest, undefined);
    }
    if (hasNewNetworks) hosted.networks = networks;
    if (fleetAddresses !== undefined) hosted.addresses = logs.addresses.list;
    const ids = gone.map(({ agent }) => agent.workload);
    const bytes = encodePush(
      hosted.encoder.encode(taken.map(toSend), ids, held),
      { ...closing, fleetAddresses, networks: hasNewNetworks ? networks : undefined },
      content.sets,
    );
    const span = traces.beginGuestPush(
      hosted.link.agent.workload,
      heads.map(({ push }) => push),
    );
    const builtAt = logs.records.last;
    hosted.inFlight = { seq: Number.POSITIVE_INFINITY, sentMs: 0, heads, gone, builtAt, span };
    context.outbox.count("ringwall_guest_pushes_total");
    context.outbox.count("ringwall_guest_push_bytes_total", undefined, bytes.length);
    this.#transmit(hosted, hosted.inFlight, bytes);
  }

  #track(hosted: HostedGuests, guest: Guest, ready: ReadyHead): SentHead {
    const { head, body, record, inputs, wideSets, isWhole, enforces } = ready;
    hosted.setReady(guest, undefined);
    guest.placement.inForce = "";
    guest.placement.sentInstance = record.instance;
    guest.placement.sentSets = wideSets;
    const kind = isWhole || guest.sync.has.version === 0 ? "snapshot" : "delta";
    const seq = hosted.link.sync.seq + 1;
    const push = this.#deps.reconciler.track(guest, { seq, head, kind, enforces }, inputs);
    return { guest, body, record, wideSets, push };
  }

  #transmit(hosted: HostedGuests, flight: PushInFlight, bytes: Uint8Array): void {
    const { context, downs } = this.#deps;
    const { link } = hosted;
    const trace = flight.span?.trace;
    const sent = () => {
      flight.seq = link.sync.seq;
      flight.sentMs = context.moment().monotonicMs;
    };
    if (bytes.length <= MESSAGE_BYTES) {
      downs.send(link, "guests", NO_BYTES, bytes, trace);
      sent();
    } else {
      const isWanted = () => link.presence.isOpen && hosted.inFlight === flight;
      this.#transfers.begin(link, { field: "guestChunk", parts: [bytes], trace, isWanted, sent });
    }
  }
}

type Sendable = readonly [Guest, ReadyHead];

/** Returns the heads that fit into one push. The others go with the next. */
function takeForOnePush(ready: readonly Sendable[], { encoder }: HostedGuests): Sendable[] {
  const counted = new Set<string>();
  let members = 0;
  return ready.slice(0, GUESTS_PER_PUSH).filter(([, { policy }]) => {
    if (members >= GUEST_PUSH_MEMBERS) return false;
    for (const [digest, { length }] of setsOf(policy)) {
      if (encoder.hasSet(digest) || counted.has(digest)) continue;
      counted.add(digest);
      members += length;
    }
    return true;
  });
}

const setsOf = memoize(setsByDigest);
const addressesOf = memoize(({ addresses }: GuestRecord) => splitList(addresses));

/**
 * True if the guest's claim shows that a push of this head would change nothing on its host. After an
 * acceptance it would: the host must stop claiming inputs of the former generation.
 */
function isInForce({ sync, placement }: Guest, ready: ReadyHead): boolean {
  const { head, record, inputs, policy } = ready;
  return (
    placement.inForce !== "" &&
    sync.has.epoch === head.epoch &&
    sync.has.version === head.version &&
    sync.inputs?.generation === inputs.generation &&
    placement.instance === record.instance &&
    placement.inForce === inForceDigest(policy, addressesOf(record))
  );
}

function toSend([{ agent }, { head, record, inputs, policy }]: Sendable): GuestToSend {
  const { workload } = agent;
  const [version, addresses] = [BigInt(head.version), addressesOf(record)];
  return {
    workload,
    epoch: head.epoch,
    version,
    inputs,
    instance: record.instance,
    addresses,
    policy,
  };
}
