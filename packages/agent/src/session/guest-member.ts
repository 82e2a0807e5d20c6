import { fromBinary } from "@bufbuild/protobuf";
import {
  AckStatus,
  type Down,
  type GuestClaims,
  type GuestHead,
  type GuestPush,
  GuestPushSchema,
} from "@ringwall/wire";
import type { GuestStatus } from "../guests/guest.ts";
import {
  GuestInstaller,
  type GuestRejection,
  type HeldGuests,
  type HostFault,
  type InstallerStep,
} from "../guests/guest-installer.ts";
import type { StoredGuests } from "../store/guest-store.ts";
import { ackLabel } from "./ack-label.ts";
import { installRetryDelayMs } from "./backoff.ts";
import { ChunkAssembler } from "./chunks.ts";
import { GUEST_TIMERS, type GuestMessage, REFUSED_RETRY_INTERVAL_MS } from "./contract.ts";
import { claimGuests, encodeGuestAck } from "./encode-guests.ts";
import { encodeUp } from "./encode-up.ts";
import { GuestReports } from "./guest-reports.ts";
import type { Link } from "./link.ts";
import { QUEUE_LIMIT } from "./push-processor.ts";

/** Maximum size of a chunked push, which can hold several large bodies. */
const PUSH_LIMIT_BYTES = 128 * 1024 * 1024;

/** Delay before a change of status is reported, so that a burst of changes shares one message. */
const STATUS_DELAY_MS = 100;

interface QueuedPush {
  readonly session: bigint;
  readonly seq: bigint;
  readonly push: GuestPush;
}

/**
 * A host's guests in a session: queues their pushes for the installer, acknowledges each push once,
 * reports their status, and retries after host failures with or without a session.
 */
export class GuestMember {
  readonly #link: Link;
  readonly #installer: GuestInstaller;
  readonly #reports: GuestReports;
  readonly #chunks = new ChunkAssembler(
    (bytes) => fromBinary(GuestPushSchema, bytes),
    PUSH_LIMIT_BYTES,
  );
  #queue: QueuedPush[] = [];
  /** The push that the installer is working on. Undefined for the agent's own updates. */
  #current: QueuedPush | undefined;
  /** True if the guests must be installed again even without a push. */
  #isUpdateDue = false;
  #isInstalling = false;
  /** Consecutive updates that ended in a host failure. */
  #failures = 0;
  #status: GuestStatus = { unbound: [], problem: "" };
  #reportedStatus: GuestStatus | undefined;
  /** The timers that are running. Setting one again would postpone it. */
  readonly #timers = new Set<string>();
  /** True until a gateway has been told that it may resend bodies that this host refused. */
  #retriesRefused = true;
  /** The claims that did not fit in the last Hello. */
  #laterClaims: readonly GuestClaims[] = [];

  constructor(link: Link, stored: StoredGuests) {
    this.#link = link;
    this.#installer = new GuestInstaller(stored);
    this.#reports = new GuestReports(link);
  }

  get held(): HeldGuests {
    return this.#installer;
  }

  /** True if the push queue is full. */
  get full(): boolean {
    return this.#queue.length >= QUEUE_LIMIT;
  }

  /** Returns the claims for a Hello that is about to be sent. */
  claims(): GuestClaims | undefined {
    const [first, ...others] = claimGuests(this.#installer, this.#retriesRefused);
    this.#laterClaims = others;
    return first;
  }

  /** Discards queued pushes and chunks. An update in progress continues. */
  clearQueue(): void {
    this.#queue = [];
    this.#chunks.clear();
  }

  stop(): void {
    for (const id of Object.values(GUEST_TIMERS)) this.#link.emit({ kind: "cancel-timer", id });
  }

  onOpened(): void {
    this.#retriesRefused = false;
    for (const value of this.#laterClaims) {
      this.#link.send((session) => encodeUp(session, "", { case: "guestClaims", value }));
    }
    this.#acknowledge(0n, []);
    this.#reports.resend();
  }

  onPush({ session, seq, body }: Down): void {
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
    if (body.case === "guests") this.#queue.push({ session, seq, push: body.value });
    else if (chunked?.kind === "whole") this.#queue.push({ session, seq, push: chunked.value });
    this.#next();
  }

  handle(message: GuestMessage): void {
    switch (message.kind) {
      case "restore-guests":
        this.#requestUpdate();
        break;
      case "guests-installed":
        if (message.outcome.kind === "installed") this.#status = message.outcome.status;
        this.#advance(this.#installer.onInstalled(message.outcome));
        break;
      case "guests-saved":
        this.#advance(this.#installer.onSaved(message.error));
        break;
      case "guests-changed":
        this.#status = message.status;
        this.#scheduleStatus();
        // An install in progress, or the retry after a failure, removes the stopped guests.
        if (message.hasStopped && !this.#isInstalling && this.#failures === 0)
          this.#requestUpdate();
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
    this.#timers.delete(id);
    if (id === GUEST_TIMERS.reports) this.#reports.onTimer();
    else if (id === GUEST_TIMERS.reportCheck) this.#checkReports();
    else if (id === GUEST_TIMERS.retry && this.#failures > 0) this.#requestUpdate();
    else if (id === GUEST_TIMERS.status && this.#hasNewStatus) this.#acknowledge(0n, []);
    else if (id === GUEST_TIMERS.refused && this.#installer.refusals.size > 0) {
      this.#installer.refusals.clear();
      this.#retriesRefused = true;
      this.#link.dialLater();
    }
  }

  #requestUpdate(): void {
    this.#isUpdateDue = true;
    this.#next();
  }

  #next(): void {
    if (this.#installer.isBusy || (this.#queue.length === 0 && !this.#isUpdateDue)) return;
    this.#isUpdateDue = false;
    this.#current = this.#queue.shift();
    const push = this.#current?.push;
    if (push !== undefined) this.#updateReports(push);
    this.#advance(this.#installer.begin(push));
  }

  /** A gateway ignores reports about workloads that are not yet guests, so resend those. */
  #updateReports({ heads, gone }: GuestPush): void {
    const { guests } = this.#installer.latest;
    const isHeld = ({ workload }: GuestHead) => guests.get(workload)?.isDeparted === false;
    this.#reports.resend(heads.filter((head) => !isHeld(head)).map(({ workload }) => workload));
    this.#reports.resendIfDifferent(heads.filter(isHeld));
    for (const workload of gone) this.#reports.forgetIfEmpty(workload);
  }

  #checkReports(): void {
    const guests = [...this.#installer.latest.guests.values()];
    this.#reports.resendIfDifferent(guests.filter(({ isDeparted }) => !isDeparted));
  }

  #advance(step: InstallerStep): void {
    this.#isInstalling = step.kind === "install-guests";
    if (step.kind !== "done") {
      this.#link.emit(step);
      return;
    }
    const current = this.#current;
    this.#current = undefined;
    this.#recordFault(step.fault);
    if (current !== undefined) this.#logRejections(step.rejections, step.fault);
    // An update may outlive its session. The next session's first push then names every guest.
    if (current !== undefined && current.session === this.#link.session) {
      this.#acknowledge(current.seq, step.rejections);
    }
    this.#scheduleStatus();
    if (this.#installer.refusals.size > 0) {
      this.#startTimer(GUEST_TIMERS.refused, REFUSED_RETRY_INTERVAL_MS);
    }
    this.#next();
  }

  #recordFault(fault: HostFault | undefined): void {
    const link = this.#link;
    if (fault === undefined) {
      if (this.#failures > 0) link.log("info", "guest policies installed and stored on retry", {});
      this.#failures = 0;
      return;
    }
    const { part, detail } = fault;
    link.emit({ kind: "count", name: "agent_host_faults_total", labels: { part } });
    const message =
      part === "disk"
        ? "guest policies are not saved to disk yet"
        : "guest policies are not active on this host yet";
    link.log("warn", message, { detail });
    const delayMs = installRetryDelayMs(this.#failures);
    this.#failures += 1;
    this.#isUpdateDue = false;
    this.#startTimer(GUEST_TIMERS.retry, delayMs);
  }

  /** Logs one line per cause, because many guests can share a body. */
  #logRejections(rejections: readonly GuestRejection[], fault: HostFault | undefined): void {
    const link = this.#link;
    const labels = { status: ackLabel(rejections[0]?.status ?? AckStatus.APPLIED) };
    link.emit({ kind: "count", name: "agent_acks_total", labels });
    const logged = new Set<string>();
    for (const { head, status, detail } of rejections) {
      if (logged.has(detail) || (fault !== undefined && detail.endsWith(fault.detail))) continue;
      logged.add(detail);
      const message =
        status === AckStatus.REFUSED
          ? "guest policy refused"
          : "guest policy update does not fit the agent's current state; not applied";
      link.log("warn", message, { guest: head.workload, version: String(head.version), detail });
    }
  }

  #acknowledge(seq: bigint, rejections: readonly GuestRejection[]): void {
    this.#reportedStatus = this.#status;
    this.#link.send((session) => encodeGuestAck(session, seq, rejections, this.#status));
  }

  get #hasNewStatus(): boolean {
    const [now, before] = [this.#status, this.#reportedStatus];
    if (this.#link.session === undefined || now === before) return false;
    return now.problem !== before?.problem || now.unbound.join() !== before.unbound.join();
  }

  #scheduleStatus(): void {
    if (this.#hasNewStatus) this.#startTimer(GUEST_TIMERS.status, STATUS_DELAY_MS);
  }

  #startTimer(id: string, delayMs: number): void {
    if (this.#timers.has(id)) return;
    this.#timers.add(id);
    this.#link.setTimer(id, delayMs);
  }
}
