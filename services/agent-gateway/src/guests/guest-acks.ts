import { GuestEncoder } from "@ringwall/rendered";
import {
  AckStatus,
  AgentState,
  type GuestAck,
  type GuestGap,
  GuestGapKind,
  isSameGuestGaps,
  isSameSourceDrops,
  type PolicyAck,
  shortenGuestGaps,
  toHex,
} from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { DROPS_PER_GUEST, GAPS_PER_GUEST } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import { type ChangeTraces, UNACKNOWLEDGED } from "../session/change-traces.ts";
import { sharedConditions } from "../session/decision.ts";
import type { DownSender } from "../session/down-sender.ts";
import type { Reconciler } from "../session/reconciler.ts";
import type { Guest } from "../session/session.ts";
import type { GuestMarkWriter } from "../status/guest-mark-writer.ts";
import type { VersionEvents } from "../watch/version-events.ts";
import type { GuestListings } from "./guest-listings.ts";
import type { HostedGuests, PushInFlight, SentHead } from "./hosted-guests.ts";

/** A host gets one heartbeat interval to answer a push or send its claims, and at least this long. */
const MIN_PATIENCE_MS = 5000;

const LACKS_BASE_DETAIL = "the agent lacks an earlier change of its guests";

interface GuestAcksDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly listings: GuestListings;
  readonly downs: DownSender;
  readonly reconciler: Reconciler;
  readonly events: VersionEvents;
  readonly guestMarks: GuestMarkWriter;
  readonly traces: ChangeTraces;
}

/**
 * Turns the outcome of a GuestPush into one outcome per guest. The caller then queues the host,
 * whose dirty guests need to be evaluated.
 */
export class GuestAcks {
  readonly #deps: GuestAcksDeps;
  /** The `sharedConditions` under which all guests of each host were last evaluated. */
  readonly #conditions = new WeakMap<HostedGuests, string>();

  constructor(deps: GuestAcksDeps) {
    this.#deps = deps;
  }

  /** Handles a GuestAck. It affects only the guests of the push in flight and the host's members. */
  handleAck(hosted: HostedGuests, ack: GuestAck): void {
    if (hosted.trustsClaims === undefined)
      hosted.claimedAddresses = toHex(ack.fleetAddressesDigest);
    hosted.decideOnClaims(true);
    this.#noteBindings(hosted, ack);
    this.#noteGaps(hosted, ack);
    this.#noteDrops(hosted, ack);
    hosted.wantsAddresses ||= ack.wantsFleetAddresses;
    if (hosted.wantsAddresses) this.#deps.logs.addresses.want();
    const flight = hosted.inFlight;
    if (flight?.seq !== Number(ack.seq)) return;
    hosted.inFlight = undefined;
    const isApplied = ack.exceptions.length === 0 && !ack.lacksBase;
    // Only a refusal shows that the agent has put a policy together.
    if (ack.lacksBase || ack.exceptions.some((each) => each.ack?.status !== AckStatus.REFUSED))
      hosted.encoder = new GuestEncoder();
    this.#deps.traces.endGuestPush(flight.span, isApplied ? undefined : UNACKNOWLEDGED);
    const exceptions = new Map(ack.exceptions.map((each) => [each.workload, each]));
    for (const sent of flight.heads) {
      const exception = exceptions.get(sent.guest.agent.workload);
      exceptions.delete(sent.guest.agent.workload);
      if (ack.lacksBase) {
        this.#settle(hosted, flight, sent, ackOf(sent, AckStatus.OUT_OF_STEP, LACKS_BASE_DETAIL));
        continue;
      }
      const isRefused = exception?.ack?.status === AckStatus.REFUSED;
      const failure = isRefused ? AckStatus.REFUSED : AckStatus.OUT_OF_STEP;
      const status = exception === undefined ? AckStatus.APPLIED : failure;
      this.#settle(hosted, flight, sent, ackOf(sent, status, exception?.ack?.detail ?? ""));
    }
    if (exceptions.size > 0) {
      this.#deps.context.outbox.count("ringwall_foreign_guests_total", undefined, exceptions.size);
    }
  }

  /**
   * Recovers from lost messages to the gateway. The agent itself notices lost messages from the
   * gateway, by their sequence numbers, and opens a new session.
   */
  handleHeartbeat(hosted: HostedGuests): void {
    const { context, downs } = this.#deps;
    const { link, inFlight } = hosted;
    const nowMs = context.moment().monotonicMs;
    const patienceMs = Math.max(MIN_PATIENCE_MS, context.heartbeatMs);
    const overdueMs = nowMs - context.stalls.extend(patienceMs, nowMs);
    // The agent reports before its first heartbeat. If that was lost, a push makes it report again.
    hosted.decideOnClaims(false);
    if (hosted.claimsDue > 0 && hosted.claimedMs < overdueMs) {
      downs.requestReconnectAll([link], "some claims for guests did not arrive");
    }
    if (inFlight !== undefined && Number.isFinite(inFlight.seq) && inFlight.sentMs < overdueMs) {
      this.#abandon(hosted, inFlight);
    }
    this.#deps.guestMarks.of(link).endOverdueTickets(nowMs);
    this.#markDoubtful(hosted);
  }

  /** Shows the guests of an agent that has stopped as offline. */
  handleFarewell(hosted: HostedGuests): void {
    this.#conditions.delete(hosted);
    for (const { status } of hosted.members.values()) {
      status.setState(AgentState.OFFLINE, "its host's agent was stopped");
    }
  }

  /** Marks the guests as dirty whose state can change without an event of their own. */
  #markDoubtful(hosted: HostedGuests): void {
    const { logs, listings } = this.#deps;
    const conditions = sharedConditions(logs);
    const isSame = this.#conditions.get(hosted) === conditions;
    this.#conditions.set(hosted, conditions);
    for (const guest of isSame ? hosted.unassigned.values() : hosted.all) hosted.dirty.add(guest);
    for (const workload of listings.takeContested(hosted.link.agent.workload)) {
      const guest = hosted.members.get(workload);
      if (guest !== undefined) hosted.dirty.add(guest);
    }
  }

  #settle(hosted: HostedGuests, { builtAt }: PushInFlight, sent: SentHead, ack: PolicyAck): void {
    const { context, reconciler, events, guestMarks } = this.#deps;
    const { guest } = sent;
    const moment = context.moment();
    reconciler.recordOutcome(guest, guest.sync.handleAck(ack, moment));
    events.acked(guest.agent.workload, ack);
    if (ack.status === AckStatus.APPLIED) {
      hosted.setDelivered(guest, sent);
      if (guestMarks.of(hosted.link).noteApplied(guest, builtAt, moment.monotonicMs)) return;
    } else {
      if (ack.status === AckStatus.OUT_OF_STEP) hosted.setOnHost(guest, undefined);
      guest.status.touch();
    }
    hosted.dirty.add(guest);
  }

  /** Gives up on a push whose outcome is unknown. The next push repeats it without assumptions. */
  #abandon(hosted: HostedGuests, { heads, gone, span }: PushInFlight): void {
    const { context, reconciler, traces } = this.#deps;
    traces.endGuestPush(span, UNACKNOWLEDGED);
    hosted.inFlight = undefined;
    hosted.encoder = new GuestEncoder();
    hosted.networks = undefined;
    hosted.addresses = undefined;
    hosted.closesForeign = new Map();
    for (const { guest } of heads) {
      reconciler.recordOutcome(guest, guest.sync.handleTimeout(context.moment()));
      hosted.setOnHost(guest, undefined);
      guest.placement.delivered = undefined;
      guest.status.endTicket();
      hosted.dirty.add(guest);
    }
    for (const guest of gone) {
      const { workload } = guest.agent;
      const isBack = hosted.members.has(workload) || hosted.unassigned.has(workload);
      if (!isBack) hosted.unassigned.set(workload, guest);
    }
  }

  #noteGaps(hosted: HostedGuests, ack: GuestAck): void {
    const { members, unassigned, gaps: before } = hosted;
    const gaps = new Map<string, GuestGap[]>();
    for (const gap of ack.gaps) {
      const { workload, kind } = gap;
      const known = gaps.get(workload) ?? [];
      const isOwn = members.has(workload) || unassigned.has(workload);
      // Only a gateway may say that another host lists a guest.
      if (!isOwn || kind === GuestGapKind.LISTED_ELSEWHERE) continue;
      const all = [...known, { ...gap, host: "" }];
      gaps.set(
        workload,
        all.length > GAPS_PER_GUEST ? shortenGuestGaps(all).slice(0, GAPS_PER_GUEST) : all,
      );
    }
    hosted.gaps = gaps;
    for (const id of [...before.keys(), ...gaps.keys()]) {
      const guest = members.get(id);
      if (guest && !isSameGuestGaps(before.get(id), gaps.get(id))) reviewCoverage(hosted, guest);
    }
  }

  #noteDrops(hosted: HostedGuests, ack: GuestAck): void {
    const { members, unassigned, drops: before } = hosted;
    if (before.size + ack.sourceDrops.length === 0) return;
    const byGuest = Map.groupBy(ack.sourceDrops, ({ workload }) =>
      members.has(workload) || unassigned.has(workload) ? workload : "",
    );
    hosted.drops = new Map([...byGuest].map(([id, all]) => [id, all.slice(0, DROPS_PER_GUEST)]));
    const unknown = hosted.drops.get("") ?? [];
    hosted.link.status.setSourceDrops(unknown.map((drops) => ({ ...drops, workload: "" })));
    for (const id of [...before.keys(), ...hosted.drops.keys()]) {
      const guest = members.get(id);
      if (guest && !isSameSourceDrops(before.get(id), hosted.drops.get(id)))
        hosted.dirty.add(guest);
    }
  }

  #noteBindings(hosted: HostedGuests, ack: GuestAck): void {
    const problem = ack.problemIsSummary ? "" : ack.problem;
    const { members, unassigned, unbound: before } = hosted;
    const unbound = new Set(ack.unbound.filter((id) => members.has(id) || unassigned.has(id)));
    const changed =
      problem === hosted.problem
        ? [...before, ...unbound].filter((id) => before.has(id) !== unbound.has(id))
        : members.keys();
    for (const id of changed) {
      const guest = members.get(id);
      if (guest !== undefined) reviewCoverage(hosted, guest);
    }
    hosted.unbound = unbound;
    hosted.problem = problem;
  }
}

/** Ends the guest's ticket at once, so that no mark covers it before it has been evaluated. */
function reviewCoverage(hosted: HostedGuests, guest: Guest): void {
  guest.status.endTicket();
  hosted.dirty.add(guest);
}

/** Builds a guest's acknowledgement from what was pushed, so that a host cannot name other versions. */
function ackOf({ push, body }: SentHead, status: AckStatus, detail: string): PolicyAck {
  return {
    $typeName: "ringwall.v1.PolicyAck",
    problems: [],
    epoch: push.head.epoch,
    version: BigInt(push.head.version),
    digest: body.digestBytes,
    seq: BigInt(push.seq),
    status,
    detail,
  };
}
