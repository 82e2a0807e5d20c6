import {
  childTrace,
  type Outbox,
  SPAN_LINKS_LIMIT,
  type SpanEffect,
  type StepClock,
} from "@ringwall/actor";
import type { Member } from "./session.ts";
import type { PendingPush } from "./sync-state.ts";
import type { ChangeTrace, DueChange, GuestPushSpan } from "./trace-state.ts";

const NO_TRACES: readonly string[] = [];

/** Why the span of a push has failed. */
export const UNACKNOWLEDGED = "not acknowledged";

/**
 * Emits spans and latency metrics for changes, from the VERSIONS record to each acknowledgement.
 */
export class ChangeTraces {
  readonly #out: Outbox;
  readonly #moment: () => StepClock;
  /** Each member's change that has not been sent yet. */
  readonly #due = new Map<Member, DueChange>();

  constructor(out: Outbox, moment: () => StepClock) {
    this.#out = out;
    this.#moment = moment;
  }

  /** Marks a change as due to the member. An earlier unsent change is coalesced into it. */
  assign(member: Member, change: ChangeTrace): void {
    const former = this.#due.get(member);
    let links = NO_TRACES;
    if (former !== undefined) {
      const { trace } = former.change;
      const hasRoom = trace !== undefined && former.links.length < SPAN_LINKS_LIMIT;
      links = hasRoom ? [...former.links, trace] : former.links;
      this.#out.count("ringwall_coalesced_pushes_total");
      this.#close(former.change);
    }
    change.open += 1;
    this.#due.set(member, { change, links });
  }

  /** Removes and returns the member's due change, to attach it to an outgoing push. */
  send(member: Member): DueChange | undefined {
    const due = this.#due.get(member);
    this.#due.delete(member);
    return due;
  }

  /** Cancels the member's due change, because the session ended or the agent already has it. */
  unassign(member: Member): void {
    const due = this.send(member);
    if (due !== undefined) this.#close(due.change);
  }

  /** Records the latency and the span of an acknowledged push. */
  acked(member: Member, push: PendingPush): void {
    const { monotonicMs, wallMs } = this.#moment();
    this.#out.observe("ringwall_push_ack_seconds", (monotonicMs - push.sentMs) / 1000);
    const change = push.due?.change;
    if (change === undefined) return;
    if (change.commitUnixMs > 0) {
      const value = Math.max(0, wallMs - change.commitUnixMs) / 1000;
      this.#out.observe("ringwall_convergence_seconds", value);
    }
    change.acked += 1;
    this.#span(member, push);
    this.#close(change);
  }

  /** Ends the spans of pushes that were refused or lost, or whose session ended. */
  dropped(member: Member, pushes: readonly PendingPush[]): void {
    for (const push of pushes) {
      if (push.due !== undefined) {
        this.#span(member, push, UNACKNOWLEDGED);
        this.#close(push.due.change);
      }
    }
  }

  /** Starts the one span of a push for guests. Returns undefined if none of its changes is traced. */
  beginGuestPush(host: string, pushes: readonly PendingPush[]): GuestPushSpan | undefined {
    const change = pushes.find(({ due }) => due?.change.trace !== undefined)?.due?.change;
    if (change?.trace === undefined) return undefined;
    const others = new Set(
      pushes.flatMap(({ due }) => [due?.change.trace ?? [], due?.links ?? []].flat()),
    );
    others.delete(change.trace);
    const links = [...others].slice(0, SPAN_LINKS_LIMIT);
    const trace = childTrace(change.trace, this.#moment().random);
    return { change, links, trace, host, guests: pushes.length };
  }

  /** Emits the span of a push for guests. `failed` is set unless all of them have applied it. */
  endGuestPush(span: GuestPushSpan | undefined, failed?: string): void {
    const parent = span?.change.trace;
    if (span === undefined || parent === undefined) return;
    const { change, links, trace, host, guests } = span;
    const attributes = { "ringwall.workload": host, "ringwall.workloads": guests };
    const outcome = failed === undefined ? {} : { failed };
    this.#add(change, { name: "push", trace, parent, links, attributes, ...outcome });
  }

  /** Emits the span of one push, from the VERSIONS record to the acknowledgement. */
  #span({ agent }: Member, { due, trace, head, kind }: PendingPush, failed?: string): void {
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

  /** Emits a span that starts when the change was stored and ends now. */
  #add(change: ChangeTrace, span: Omit<SpanEffect, "kind" | "startUnixMs" | "endUnixMs">): void {
    const { sinceUnixMs: startUnixMs, seenUnixMs, sinceMs, commit } = change;
    const endUnixMs = seenUnixMs + (this.#moment().monotonicMs - sinceMs);
    const common = { "ringwall.commit": commit };
    const attributes = { ...common, ...span.attributes };
    this.#out.add({ kind: "span", ...span, startUnixMs, endUnixMs, attributes });
  }
}
