import { type Moment, type Outbox, SPAN_LINKS_LIMIT, type SpanEffect } from "@ringwall/actor";
import type { Session } from "./session.ts";
import type { PendingPush } from "./sync.ts";

/** A change on its way to the agents that it concerns. */
export interface ChangeTrace {
  /** Traceparent of the log record; undefined if it was not traced. */
  readonly parent: string | undefined;
  /** Traceparent of the delivery itself; undefined if the record was not traced. */
  readonly trace: string | undefined;
  /** Commit that the record names, hex digits; empty if none. */
  readonly commit: string;
  readonly partition: number;
  readonly sequence: number;
  /** Monotonic and wall time at which it was seen. */
  readonly sinceMs: number;
  readonly seenUnixMs: number;
  /** When the record was stored, by the wall clock: from then on the delivery waits. */
  readonly sinceUnixMs: number;
  /** When the commit behind it was stored; 0 if no commit caused it. */
  readonly commitUnixMs: number;
  /** Pushes and queued sessions that it is not done with. */
  open: number;
  acked: number;
}

/** The newest change that an agent has to get, with the traces of older ones that go with it. */
export interface DueChange {
  readonly change: ChangeTrace;
  readonly links: readonly string[];
}

const NO_TRACES: readonly string[] = [];

/** Follows changes from the log to the acknowledgements of the agents that they concern. */
export class ChangeTraces {
  readonly #out: Outbox;
  readonly #moment: () => Moment;
  /** What sessions have to get and was not sent yet. */
  readonly #due = new Map<Session, DueChange>();

  constructor(out: Outbox, moment: () => Moment) {
    this.#out = out;
    this.#moment = moment;
  }

  /** The session has to get this change; an earlier one that was not sent yet is coalesced into it. */
  assign(session: Session, change: ChangeTrace): void {
    const former = this.#due.get(session);
    let links = NO_TRACES;
    if (former !== undefined) {
      const { trace } = former.change;
      const hasRoom = trace !== undefined && former.links.length < SPAN_LINKS_LIMIT;
      links = hasRoom ? [...former.links, trace] : former.links;
      this.#out.count("ringwall_coalesced_pushes_total");
      this.#close(former.change);
    }
    change.open += 1;
    this.#due.set(session, { change, links });
  }

  /** The session's push goes out now, and this with it. */
  send(session: Session): DueChange | undefined {
    const due = this.#due.get(session);
    this.#due.delete(session);
    return due;
  }

  /** The session needs no push for its change: it is ended, or the agent has it already. */
  unassign(session: Session): void {
    const due = this.send(session);
    if (due !== undefined) this.#close(due.change);
  }

  /** A push was acknowledged. */
  acked(session: Session, push: PendingPush): void {
    const { monotonicMs, wallMs } = this.#moment();
    this.#out.observe("ringwall_push_ack_seconds", (monotonicMs - push.sentMs) / 1000);
    const change = push.due?.change;
    if (change === undefined) return;
    if (change.commitUnixMs > 0) {
      const value = Math.max(0, wallMs - change.commitUnixMs) / 1000;
      this.#out.observe("ringwall_convergence_seconds", value);
    }
    change.acked += 1;
    this.#span(session, push);
    this.#close(change);
  }

  /** Pushes will not be acknowledged: they were refused, lost, or their session ended. */
  dropped(session: Session, pushes: readonly PendingPush[]): void {
    for (const push of pushes) {
      if (push.due !== undefined) {
        this.#span(session, push, "not acknowledged");
        this.#close(push.due.change);
      }
    }
  }

  /** One agent's push, from the record to the acknowledgement. */
  #span({ agent }: Session, { due, trace, head, kind }: PendingPush, failed?: string): void {
    const parent = due?.change.trace;
    if (due === undefined || parent === undefined || trace === undefined) return;
    const { change, links } = due;
    const attributes = {
      "ringwall.workload": agent.workload,
      "ringwall.version": head.version,
      "ringwall.kind": kind,
    };
    const outcome = failed === undefined ? {} : { failed };
    this.#add(change, { name: "push", trace, parent, links, attributes, ...outcome });
  }

  #close(change: ChangeTrace): void {
    change.open -= 1;
    const { trace, parent } = change;
    if (change.open > 0 || parent === undefined || trace === undefined) return;
    const attributes = {
      "ringwall.versions_sequence": change.sequence,
      "ringwall.agents_acked": change.acked,
    };
    this.#add(change, { name: "deliver", trace, parent, attributes });
  }

  /** Tells of a span that began with the change and ends now. */
  #add(change: ChangeTrace, span: Omit<SpanEffect, "kind" | "startUnixMs" | "endUnixMs">): void {
    const { sinceUnixMs: startUnixMs, seenUnixMs, sinceMs, partition, commit } = change;
    const endUnixMs = seenUnixMs + (this.#moment().monotonicMs - sinceMs);
    const common = { "ringwall.partition": partition, "ringwall.commit": commit };
    const attributes = { ...common, ...span.attributes };
    this.#out.add({ kind: "span", ...span, startUnixMs, endUnixMs, attributes });
  }
}
