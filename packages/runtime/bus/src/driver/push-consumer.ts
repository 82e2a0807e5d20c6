import { AckPolicy, type ConsumerConfig, type ConsumerInfo } from "@nats-io/jetstream";
import { createInbox, type Msg, nanos, type Subscription } from "@nats-io/nats-core";
import type { Inbox } from "@ringwall/actor";
import type { Bus } from "../connection/connect.ts";
import { type DeliveryInfo, parseDeliveryInfo } from "./delivery-info.ts";

const HEARTBEAT_MS = 1000;
const QUIET_HEARTBEAT_MS = 10_000;
/** A consumer counts as broken if its heartbeat is this late. */
const LATE_MS = 2500;
const INACTIVE_MS = 30_000;

/**
 * Prefix of the server's flow control subjects. The consumer replies to no others, so a forged
 * message in its inbox cannot make it publish elsewhere.
 */
const FLOW_CONTROL = "$JS.FC.";

/** What a consumer reads, and how. */
interface ConsumerOptions {
  readonly stream: string;
  readonly name: string;
  /** The filters and the start position. */
  readonly selection: Partial<ConsumerConfig>;
  readonly isQuiet: boolean;
}

/** A consumer's callbacks. None is called after `delete`. */
interface ConsumerEvents {
  message(message: Msg, place: DeliveryInfo): void;
  /** A heartbeat has confirmed that every message so far was received. */
  idle(): void;
  /** The consumer is gone, or a message was lost. It must be replaced. */
  broken(): void;
  denied(error: unknown): void;
}

/** One round of checks on all consumers. */
export interface ConsumerCheck {
  /** True if more than `timeoutMs` have passed since `sinceMs`, apart from this process's stalls. */
  isOverdue(sinceMs: number, timeoutMs: number): boolean;
  readonly probes: boolean;
}

/**
 * One push consumer without acknowledgements. It answers flow control, and notices when it breaks.
 *
 * NATS does not tell a push consumer's client that the consumer or its stream was deleted, so an
 * ordinary consumer has a heartbeat every second. A *quiet* one has a tenth of those, and is probed
 * instead. Only a heartbeat reveals a lost last message, so a consumer may be quiet only if it is on
 * the connected server, where nothing is lost without a reconnect.
 */
export class PushConsumer {
  readonly isQuiet: boolean;
  /** Resolves when the server has created the consumer. Messages can arrive earlier. */
  readonly created: Promise<ConsumerInfo>;
  readonly #bus: Bus;
  readonly #inbox: Inbox;
  readonly #options: ConsumerOptions;
  readonly #events: ConsumerEvents;
  readonly #subscription: Subscription;
  readonly #forgetReconnects: () => void;
  readonly #heartbeatMs: number;
  #isCreated = false;
  #hasReconnected = false;
  #isDrained = false;
  #deliveryCount = 0;
  #lastReceivedMs = performance.now();
  #isFlowControlPending = false;

  constructor(bus: Bus, inbox: Inbox, options: ConsumerOptions, events: ConsumerEvents) {
    this.#bus = bus;
    this.#inbox = inbox;
    this.#options = options;
    this.#events = events;
    this.isQuiet = options.isQuiet;
    this.#heartbeatMs = options.isQuiet ? QUIET_HEARTBEAT_MS : HEARTBEAT_MS;
    this.#subscription = bus.nc.subscribe(createInbox(bus.inboxPrefix), {
      callback: (error, message) => {
        if (this.#subscription.isClosed()) return;
        if (error === null) this.#handleMessage(message);
        else events.denied(error);
      },
    });
    this.#forgetReconnects = bus.onReconnect(() => {
      this.#hasReconnected = true;
    });
    this.created = this.#create();
  }

  /** True if the server had nothing more to send when it was last heard from. */
  get isDrained(): boolean {
    return this.#isDrained;
  }

  /** Reports the consumer as broken if it is silent, and probes a quiet one. */
  check({ isOverdue, probes }: ConsumerCheck): void {
    const timeoutMs = (this.#isCreated ? this.#heartbeatMs : HEARTBEAT_MS) + LATE_MS;
    if (isOverdue(this.#lastReceivedMs, timeoutMs) || (this.isQuiet && this.#hasReconnected)) {
      this.#events.broken();
    } else if (probes && this.isQuiet && this.#isCreated && this.#bus.connected) {
      this.#probe();
    }
  }

  delete(): void {
    this.#subscription.unsubscribe();
    this.#forgetReconnects();
    if (!this.#bus.connected) return;
    const { stream, name } = this.#options;
    // Best effort: the server deletes an abandoned consumer after its inactivity threshold.
    this.#bus.jsm.consumers.delete(stream, name).catch(() => undefined);
  }

  async #create(): Promise<ConsumerInfo> {
    const { stream, name, selection } = this.#options;
    const info = await this.#bus.jsm.consumers.add(stream, {
      name,
      deliver_subject: this.#subscription.getSubject(),
      ack_policy: AckPolicy.None,
      max_deliver: 1,
      mem_storage: true,
      num_replicas: 1,
      flow_control: true,
      idle_heartbeat: nanos(this.#heartbeatMs),
      inactive_threshold: nanos(INACTIVE_MS),
      ...selection,
    });
    this.#isCreated = true;
    this.#isDrained ||= info.num_pending === 0 && info.delivered.consumer_seq === 0;
    return info;
  }

  /**
   * Sends a flow control reply that the consumer has not asked for. A live consumer ignores it. If
   * there is none, the server sends the status "no responders" to our subscription. See
   * `processFlowControl` in https://github.com/nats-io/nats-server/blob/main/server/consumer.go
   */
  #probe(): void {
    const { stream, name } = this.#options;
    const reply = this.#subscription.getSubject();
    this.#bus.nc.publish(`${FLOW_CONTROL}${stream}.${name}.probe`, undefined, { reply });
  }

  #handleMessage(message: Msg): void {
    this.#lastReceivedMs = performance.now();
    const status = message.headers?.code ?? 0;
    if (status !== 0) {
      this.#handleStatus(message, status);
      return;
    }
    const place = parseDeliveryInfo(message.reply);
    if (place === undefined) return;
    if (place.delivery !== this.#deliveryCount + 1) {
      this.#events.broken();
      return;
    }
    this.#deliveryCount = place.delivery;
    this.#isDrained = place.pending === 0;
    this.#events.message(message, place);
  }

  /** Any status but 100 means that the consumer is gone, or that its server is shutting down. */
  #handleStatus({ headers, reply }: Msg, status: number): void {
    const last = Number(headers?.get("Nats-Last-Consumer") || "-1");
    const respondTo = reply || headers?.get("Nats-Consumer-Stalled");
    if (status !== 100 || last > this.#deliveryCount) {
      this.#events.broken();
    } else if (respondTo?.startsWith(FLOW_CONTROL)) {
      this.#answerFlowControl(respondTo);
    } else if (last === this.#deliveryCount) {
      this.#isDrained = true;
      this.#events.idle();
    }
  }

  /** Backpressure: the server resumes only after the reply, so it waits for room in the mailbox. */
  #answerFlowControl(respondTo: string): void {
    this.#isDrained = false;
    if (this.#isFlowControlPending) return;
    this.#isFlowControlPending = true;
    this.#inbox.whenRoom(() => {
      this.#isFlowControlPending = false;
      if (this.#bus.connected) this.#bus.nc.publish(respondTo);
    });
  }
}
