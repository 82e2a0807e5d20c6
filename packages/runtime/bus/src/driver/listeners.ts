import type { Msg, Subscription } from "@nats-io/nats-core";
import type { Inbox, ListenEffect } from "@ringwall/actor";
import { HEADER } from "@ringwall/streams";
import type { AuditedRequest, AuditLog } from "../audit/audit-log.ts";
import type { Bus } from "../connection/connect.ts";
import { isInbox } from "../connection/inbox.ts";
import { isDenied } from "../errors.ts";
import type { ClockCheck } from "../service/clock-check.ts";
import type { Discovery, Endpoint } from "../service/discovery.ts";
import { fromWire } from "./headers.ts";
import { SenderVerifier } from "./sender-verifier.ts";

/** Maximum number of unanswered requests. Beyond it, the oldest is dropped without a response. */
const MAX_OPEN_REQUESTS = 65_536;

/** Delay before a denied subscription is retried. Permissions can be fixed without a restart. */
const RELISTEN_MS = 5000;

interface Listener {
  readonly subscription: Subscription;
  readonly count: Endpoint | undefined;
}

interface OpenRequest {
  readonly count: Endpoint | undefined;
  readonly sinceMs: number;
  /** Set if the request may need an audit record. */
  audited?: AuditedRequest;
}

/** A service's connections: to its own NATS account and, optionally, to the agents' account. */
export interface Connections {
  readonly bus: Bus;
  readonly agents?: Bus | undefined;
}

/** Selects the connection for a subject. Agent and enrolment subjects use the agents' account. */
export function selectBus({ bus, agents }: Connections, subject: string): Bus {
  if (agents === undefined || !subject.startsWith(bus.names.prefix)) return bus;
  const { length } = bus.names.prefix;
  return subject.startsWith(".agent.", length) || subject.startsWith(".enrol.", length)
    ? agents
    : bus;
}

/** Manages one actor's core NATS subscriptions and its unanswered requests. */
export class Listeners {
  readonly #connections: Connections;
  readonly #inbox: Inbox;
  readonly #discovery: Discovery | undefined;
  readonly #listeners = new Map<string, Listener>();
  /** Denied subscriptions, each with its reason and retry timer. */
  readonly #refused = new Map<
    string,
    { readonly reason: string; readonly retry: NodeJS.Timeout }
  >();
  readonly #open = new Map<string, OpenRequest>();
  readonly #apiPrefix: string;
  readonly #agentPrefix: string;
  readonly #joinSubject: string;
  readonly #senders: SenderVerifier;
  readonly #audit: AuditLog;
  readonly #clock: ClockCheck | undefined;
  /** The listeners for signed requests that another instance can take as well. */
  readonly #shared = new Map<string, ListenEffect>();

  constructor(
    sides: Connections,
    inbox: Inbox,
    discovery: Discovery | undefined,
    audit: AuditLog,
    clock?: ClockCheck,
  ) {
    this.#clock = clock;
    this.#connections = sides;
    this.#inbox = inbox;
    this.#discovery = discovery;
    this.#apiPrefix = `${sides.bus.names.prefix}.api.`;
    this.#agentPrefix = `${sides.bus.names.prefix}.agent.`;
    this.#joinSubject = sides.bus.names.internal("agent.join");
    this.#senders = new SenderVerifier(sides.bus, clock);
    this.#audit = audit;
  }

  /** One message for each subscription that the server denies. */
  get problems(): readonly string[] {
    return [...this.#refused.values()].map(({ reason }) => reason);
  }

  /** Starts a listener, replacing any with the same id. */
  listen(effect: ListenEffect): void {
    this.unlisten(effect.listener);
    const isSigned = this.#senders.requiresSignature(effect.subject);
    if (isSigned) {
      this.#senders.startPolling();
      this.#clock?.start(() => this.#followClock());
    }
    if (effect.queue !== undefined && (isSigned || effect.subject === this.#joinSubject)) {
      this.#shared.set(effect.listener, effect);
      if (this.#clock?.problem) return;
    }
    this.#subscribe(effect, true);
  }

  /**
   * Leaves the queue groups of signed requests while this instance's clock is wrong. A request that
   * only this instance can take is checked against the majority's clock instead.
   */
  #followClock(): void {
    for (const effect of [...this.#shared.values()]) this.listen(effect);
  }

  #subscribe(effect: ListenEffect, first: boolean): void {
    const count = effect.subject.startsWith(this.#apiPrefix)
      ? this.#discovery?.add(effect.subject, effect.queue)
      : undefined;
    const subscription = selectBus(this.#connections, effect.subject).nc.subscribe(effect.subject, {
      ...(effect.queue === undefined ? {} : { queue: effect.queue }),
      callback: (error, message) => {
        if (error === null) {
          this.#deliver(effect.listener, message, count);
        } else {
          this.#fail(effect, error, first);
        }
      },
    });
    this.#listeners.set(effect.listener, { subscription, count });
    if (!first) void this.#confirmSubscribed(effect, subscription);
  }

  // Clears a retried subscription's problem if the server accepted it. A denial would arrive before
  // the answer to the flush.
  async #confirmSubscribed(
    { listener: id, subject }: ListenEffect,
    subscription: Subscription,
  ): Promise<void> {
    await selectBus(this.#connections, subject)
      .nc.flush()
      .catch(() => undefined);
    if (this.#listeners.get(id)?.subscription === subscription) this.#refused.delete(id);
  }

  /** Ends a listener. Ignores unknown ids. */
  unlisten(id: string): void {
    this.#shared.delete(id);
    this.#clearDenial(id);
    const listener = this.#listeners.get(id);
    this.#listeners.delete(id);
    this.#discovery?.remove(listener?.count);
    listener?.subscription.unsubscribe();
  }

  /**
   * Answers a request, after writing any audit record. Returns false if no such request is open.
   */
  reply(to: string, payload: Uint8Array): boolean {
    const request = this.#open.get(to);
    if (request === undefined) return false;
    this.#open.delete(to);
    request.count?.recordDuration(performance.now() - request.sinceMs);
    const { audited } = request;
    if (audited === undefined) {
      this.#answer(to, payload);
    } else {
      void this.#audit.write(audited, payload).then(() => this.#answer(to, payload));
    }
    return true;
  }

  #answer(to: string, payload: Uint8Array): void {
    const { bus } = this.#connections;
    if (bus.connected) bus.nc.publish(to, payload);
  }

  /** Drains all subscriptions. Messages that were already received are still delivered. */
  drain(): void {
    this.#senders.stopPolling();
    this.#shared.clear();
    for (const id of [...this.#refused.keys()]) this.#clearDenial(id);
    for (const [id, { subscription, count }] of this.#listeners) {
      this.#listeners.delete(id);
      this.#discovery?.remove(count);
      // Draining fails on a disconnected or closed connection, which has nothing to drain.
      subscription.drain().catch(() => undefined);
    }
  }

  #deliver(listener: string, message: Msg, count: Endpoint | undefined): void {
    const headers = fromWire(message.headers);
    const trace = headers[HEADER.trace];
    // Ignore an agent's reply subject. Otherwise an agent could make the service publish, with the
    // service's permissions, to a subject of the agent's choice.
    const replyTo = message.subject.startsWith(this.#agentPrefix) ? "" : (message.reply ?? "");
    if (replyTo !== "") {
      count?.countRequest();
      // A reply subject may belong to only one open request. Otherwise a caller could hide one
      // request's outcome behind another's answer.
      if (!isInbox(replyTo) || this.#open.has(replyTo)) {
        count?.countError("the reply subject is not an inbox, or is already in use");
        return;
      }
      this.#open.set(replyTo, { count, sinceMs: performance.now() });
      if (this.#open.size > MAX_OPEN_REQUESTS) {
        const [oldest] = this.#open.keys();
        if (oldest !== undefined) {
          this.#open.get(oldest)?.count?.countError("not answered");
          this.#open.delete(oldest);
        }
      }
    }
    const { subject } = message;
    const payload = message.data.slice();
    const delivery = {
      kind: "delivery",
      listener,
      subject,
      payload,
      headers,
      ...(replyTo === "" ? {} : { replyTo }),
      ...(trace === undefined ? {} : { trace }),
    } as const;
    if (!this.#senders.requiresSignature(subject)) {
      if (subject === this.#joinSubject)
        this.#markForAudit(replyTo, { operation: "agent.join", payload });
      this.#inbox.deliver(delivery);
    } else if (replyTo === "") {
      // Drop a change request without a reply subject. The audit record is written with the answer,
      // so the change would go unaudited.
      count?.countError("the request has no reply subject");
    } else {
      const signed = { subject, payload, auth: headers[HEADER.auth] ?? "" };
      this.#senders.check(signed, (sender) => {
        const operation = subject.slice(this.#apiPrefix.length).replace(/\.\d+$/, "");
        this.#markForAudit(replyTo, { operation, payload, sender });
        this.#inbox.deliver({ ...delivery, sender });
      });
    }
  }

  #markForAudit(replyTo: string, request: AuditedRequest): void {
    const open = this.#open.get(replyTo);
    if (open !== undefined) open.audited = request;
  }

  #clearDenial(id: string): void {
    clearTimeout(this.#refused.get(id)?.retry);
    this.#refused.delete(id);
  }

  /**
   * Handles a failed subscription: notifies the actor once, and retries. The service reports itself
   * as not ready until the server accepts the subscription.
   */
  #fail(effect: ListenEffect, error: Error, first: boolean): void {
    const { listener, subject } = effect;
    this.#discovery?.remove(this.#listeners.get(listener)?.count);
    this.#listeners.delete(listener);
    this.#clearDenial(listener);
    const retry = setTimeout(() => {
      // A connection that was closed meanwhile takes no subscription.
      if (!selectBus(this.#connections, subject).nc.isClosed()) this.#subscribe(effect, false);
    }, RELISTEN_MS);
    this.#refused.set(listener, { reason: `listening on ${subject}: ${error.message}`, retry });
    if (first) {
      this.#inbox.deliver({
        kind: "failed",
        tag: listener,
        effect: "listen",
        code: isDenied(error) ? "denied" : "unavailable",
        detail: error.message,
      });
    }
  }
}
