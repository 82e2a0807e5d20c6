import { fromBinary } from "@bufbuild/protobuf";
import { GuestDecoder, type ReceivedGuest } from "@ringwall/rendered";
import { type Down, type GuestClaims, type GuestPush, GuestPushSchema } from "@ringwall/wire";
import type { DecodedPush } from "../guests/accept-push.ts";
import { type GuestStatus, isSameStatus } from "../guests/guest.ts";
import { GuestInstaller, type InstallerStep } from "../guests/guest-installer.ts";
import type { StoredGuests } from "../store/guest-store.ts";
import { ApplyQueue, type ApplyTarget } from "./apply-queue.ts";
import { ChunkAssembler } from "./chunks.ts";
import { GUEST_TIMERS, type GuestMessage } from "./contract.ts";
import {
  type AckExtras,
  claimFleetAddresses,
  claimGuests,
  encodeGuestAck,
} from "./encode-guests.ts";
import { encodeUp } from "./encode-up.ts";
import { GuestReports } from "./guest-reports.ts";
import type { Link } from "./link.ts";

/** Maximum size of a chunked push, which can hold several large bodies. */
const PUSH_LIMIT_BYTES = 128 * 1024 * 1024;

/** Delay before a change of status is reported, so that a burst of changes shares one message. */
const STATUS_DELAY_MS = 100;

/** The agent cannot see a guest's sockets, so it cannot tell which end of a connection is the caller. */
const MAY_STAY_OPEN =
  "denied connections that began while the guests' rules were missing may stay open";

/** A host's guests in a session: their claims, their wire format and their status. */
export class GuestMember implements ApplyTarget {
  readonly names = { timer: GUEST_TIMERS.drift, policy: "guest policy", rules: "guest rules" };
  readonly installer: GuestInstaller;
  readonly queue: ApplyQueue;
  readonly #link: Link;
  readonly #reports: GuestReports;
  readonly #chunks = new ChunkAssembler(
    (bytes) => fromBinary(GuestPushSchema, bytes),
    PUSH_LIMIT_BYTES,
  );
  readonly #decoder = new GuestDecoder();
  /** The push that is being applied. */
  #push: Down | undefined;
  #lacksBase = false;
  #isInstalling = false;
  #hasCheckFailed = false;
  /** True if the enforcer has left refused bodies out of the table. */
  #hasSetAside = false;
  #enforcerStatus: GuestStatus = { unbound: [], problem: "" };
  #unverified: string | undefined;
  #reportedStatus: GuestStatus | undefined;
  #isStatusScheduled = false;
  /** The claims that did not fit in the last Hello. */
  #laterClaims: readonly GuestClaims[] = [];
  /** The guests that were `gone` in this session, so that the gateway has forgotten their claims. */
  #unclaimed: ReadonlySet<string> = new Set();

  constructor(workload: string, link: Link, stored: StoredGuests) {
    this.#link = link;
    this.installer = new GuestInstaller(stored);
    this.queue = new ApplyQueue(workload, link, this);
    this.#reports = new GuestReports(link);
  }

  get hasRefused(): boolean {
    return this.installer.refusals.size > 0 || this.#hasSetAside;
  }

  /** A check that hangs keeps the enforcer from updating its own status. */
  get #status(): GuestStatus {
    if (this.#unverified === undefined) return this.#enforcerStatus;
    const problem = this.#enforcerStatus.problem || `rules not verified: ${this.#unverified}`;
    return { ...this.#enforcerStatus, problem };
  }

  /** Returns the claims for a Hello that is about to be sent. */
  claims(): GuestClaims | undefined {
    const [first, ...others] = claimGuests(this.installer, this.queue.retriesRefused);
    this.#laterClaims = others;
    return first;
  }

  /** Discards queued pushes and chunks. An update in progress continues. */
  clearQueue(): void {
    this.queue.clear();
    this.#chunks.clear();
  }

  stop(): void {
    for (const id of Object.values(GUEST_TIMERS)) this.#link.emit({ kind: "cancel-timer", id });
  }

  onOpened(): void {
    this.#unclaimed = new Set();
    this.queue.retriesRefused = false;
    for (const value of this.#laterClaims) {
      this.#link.send((session) => encodeUp(session, "", { case: "guestClaims", value }));
    }
    this.#sendStatus(claimFleetAddresses(this.installer));
    this.#reports.resend();
  }

  onPush(down: Down, trace: string | undefined): void {
    const { body } = down;
    const chunked = body.case === "guestChunk" ? this.#chunks.add(body.value) : undefined;
    if (chunked?.kind === "bad") {
      // An acknowledgement could not name the push's guests, so it would count as their success.
      this.#link.count("agent_malformed_downs_total");
      this.#link.log("warn", "cannot read a policy update for guests; reconnecting", {
        detail: chunked.detail,
      });
      this.#link.dialLater();
      return;
    }
    if (body.case === "guests") this.queue.push(down, trace);
    else if (chunked?.kind === "whole") {
      this.queue.push({ ...down, body: { case: "guests", value: chunked.value } }, trace);
    }
  }

  handle(message: GuestMessage): void {
    switch (message.kind) {
      case "restore-guests":
        this.#link.setTimer(GUEST_TIMERS.drift, this.queue.nextCheckDelayMs);
        this.queue.requestUpdate();
        // A gateway learns only from a Hello that the agent takes guests.
        if (this.#link.phase.kind !== "closed") this.#link.dial();
        break;
      case "guests-installed":
        if (message.outcome.kind === "installed") this.#enforcerStatus = message.outcome.status;
        this.#advance(this.installer.onInstalled(message.outcome));
        break;
      case "guests-saved":
        this.#advance(this.installer.onSaved(message.error));
        break;
      case "guests-changed":
        this.#enforcerStatus = message.status;
        this.#scheduleStatus();
        // An install in progress removes the stopped guests.
        if (message.hasStopped && !this.#isInstalling) this.queue.requestUpdate();
        break;
      case "guests-checked":
        this.#hasCheckFailed = message.error !== undefined;
        this.#hasSetAside = message.hasRefused;
        this.queue.onChecked(message, message.error);
        if (message.repaired > 0) this.#link.log("warn", MAY_STAY_OPEN, {});
        break;
      case "guests-unverified":
        this.#unverified = message.cause;
        this.#scheduleStatus();
        break;
      case "guests-failed":
        this.queue.onFault({ part: "kernel", detail: message.detail });
        break;
      case "guests-validator":
        this.queue.retryRefused(message.version);
        break;
      case "guest-inventory":
        this.#reports.set(message.guest, message.report);
        break;
      case "guest-up":
        this.#link.send((session) => encodeUp(session, message.guest, message.body));
        break;
      default:
        message satisfies never;
    }
  }

  onTimer(id: string): void {
    if (id === GUEST_TIMERS.reports) this.#reports.onTimer();
    else if (id === GUEST_TIMERS.reportCheck) this.#checkReports();
    else if (id === GUEST_TIMERS.drift) this.queue.onTimer();
    else if (id === GUEST_TIMERS.status) {
      this.#isStatusScheduled = false;
      if (this.#hasNewStatus) this.#sendStatus();
    }
  }

  begin(down: Down | undefined): void {
    const push = down?.body.case === "guests" ? this.#decode(down.body.value) : undefined;
    if (push !== undefined && this.#lacksClaim(push)) {
      this.#link.log(
        "info",
        "an enforced guest was admitted again; reconnecting to report its mode",
        {},
      );
      this.#link.dial();
      // The discarded push may have stood in for a requested update.
      this.begin(undefined);
      return;
    }
    this.#push = down;
    this.#hasCheckFailed = false;
    if (push !== undefined) this.#updateReports(push);
    this.#advance(this.installer.begin(push));
  }

  check(): boolean {
    // A check that keeps failing must not block the retry that follows it.
    if (this.#hasCheckFailed && this.installer.isBehind) return false;
    this.#link.emit({ kind: "check-guests", retriesRefused: false });
    return true;
  }

  readValidatorVersion(): void {
    this.#link.emit({ kind: "read-guests-validator" });
  }

  clearRefused(): void {
    this.installer.refusals.clear();
    if (this.#hasSetAside) this.#link.emit({ kind: "check-guests", retriesRefused: true });
  }

  /** If the push builds on one that is missing, only what does not concern policies is applied. */
  #decode(push: GuestPush): DecodedPush {
    const decoded = this.installer.decode(this.#decoder, push);
    this.#lacksBase = !decoded.ok;
    if (decoded.ok) return decoded.value;
    this.#link.log("warn", "a change does not fit the guests; requesting whole policies", {
      detail: decoded.reason,
    });
    return { ...push, guests: [] };
  }

  /**
   * Notes the guests that a push withdraws, and returns true if it weakens one that was withdrawn.
   * Such a guest keeps its policy while it runs, and a registry that lost data may admit it as new.
   * Only a claim lets the gateway check whether a commit has weakened its mode.
   */
  #lacksClaim(push: DecodedPush): boolean {
    const { guests } = this.installer.latest;
    this.#unclaimed = new Set([...this.#unclaimed, ...push.gone].filter((id) => guests.has(id)));
    return this.installer.wouldWeaken(push, this.#unclaimed);
  }

  /** A gateway ignores reports about workloads that are not yet guests, so resend those. */
  #updateReports({ guests: pushed, gone }: DecodedPush): void {
    const { guests } = this.installer.latest;
    const heads = pushed.filter(({ digest }) => digest !== undefined);
    const isHeld = ({ workload }: ReceivedGuest) => guests.get(workload)?.isDeparted === false;
    this.#reports.resend(heads.filter((head) => !isHeld(head)).map(({ workload }) => workload));
    this.#reports.resendIfDifferent(heads.filter((head) => isHeld(head) || head.instance !== ""));
    for (const workload of gone) this.#reports.onGone(workload);
  }

  #checkReports(): void {
    const guests = [...this.installer.latest.guests.values()];
    const registered = guests.filter(({ isDeparted }) => !isDeparted);
    this.#reports.resendIfDifferent(registered);
    const ids = new Set(registered.map(({ workload }) => workload));
    this.#reports.forgetStoppedPods(ids);
    this.#reports.resendContainers(ids);
    if (this.#link.session !== undefined) this.#reports.warnOfUnregistered(ids);
  }

  #advance(step: InstallerStep): void {
    this.#isInstalling = step.kind === "install-guests";
    if (step.kind !== "done") {
      this.#link.emit(step);
      return;
    }
    const push = this.#push;
    const { rejections, fault } = step;
    this.#push = undefined;
    if (push !== undefined) {
      this.queue.acknowledge(push, rejections, (session) => {
        this.#reportedStatus = this.#status;
        return encodeGuestAck(session, push.seq, rejections, this.#status, {
          lacksBase: this.#lacksBase,
        });
      });
    }
    this.#scheduleStatus();
    this.queue.finish(fault);
  }

  #sendStatus(extras?: AckExtras): void {
    this.#reportedStatus = this.#status;
    this.#link.send((session) => encodeGuestAck(session, 0n, [], this.#status, extras));
  }

  get #hasNewStatus(): boolean {
    const [now, before] = [this.#status, this.#reportedStatus];
    if (this.#link.session === undefined || now === before) return false;
    return !isSameStatus(now, before);
  }

  #scheduleStatus(): void {
    if (this.#isStatusScheduled || !this.#hasNewStatus) return;
    this.#isStatusScheduled = true;
    this.#link.setTimer(GUEST_TIMERS.status, STATUS_DELAY_MS);
  }
}
