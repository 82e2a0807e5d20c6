import { pause, type Task } from "@ringwall/actor";
import { AgentState, type Hello, type Objection } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { OtherGateways } from "../gateways/other-gateways.ts";
import { DEAD_INTERVALS } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { AgentIdentity } from "./agent-authorizer.ts";
import type { DownSender } from "./down-sender.ts";
import type { Session } from "./session.ts";
import type { SessionTable } from "./session-table.ts";

const PROBE_INTERVAL_MS = 500;
/** How long a Hello waits for an objection. A late original still wins with its next Hello. */
const WAIT_MS = 1000;
/** How long a duplicate stays reported after its last Hello. It sends one every 10 s. */
const REPORTED_MS = 35_000;
/** Maximum number of a duplicate's addresses that are shown. */
const ADDRESSES_SHOWN = 3;
/** The characters and length of an IPv4 or IPv6 address. */
const ADDRESS = /^[\da-f.:]{2,45}$/i;

interface IdentityProbesDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly table: SessionTable;
  readonly others: OtherGateways;
  readonly downs: DownSender;
}

/** A Hello that waits for objections. */
interface Waiting {
  readonly speaker: AgentIdentity;
  readonly hello: Hello;
  readonly admit: () => void;
}

/**
 * Keeps a clone from displacing its original. A Hello that may come from a second agent waits while
 * all agents under its key are asked to object. Without a session, a refused agent can't report
 * addresses or renew the workload's lease.
 */
export class IdentityProbes {
  readonly #deps: IdentityProbesDeps;
  /** Keyed by `slotOf`, which allows at most two waiting Hellos per workload. */
  readonly #waiting = new Map<string, Waiting>();
  /** Monotonic time at which the duplicate of a session's agent was last refused. */
  readonly #refusedMs = new Map<Session, number>();

  constructor(deps: IdentityProbesDeps) {
    this.#deps = deps;
  }

  /** Calls `admit` now if the Hello is uncontested, and later if no agent objects to it. */
  check(speaker: AgentIdentity, hello: Hello, admit: () => void): void {
    if (!this.#isContested(speaker.workload, hello)) {
      admit();
      return;
    }
    const slot = slotOf(speaker, hello);
    // If the slot is taken, drop this Hello. The agent will repeat it.
    if (this.#waiting.has(slot)) return;
    const waiting = { speaker, hello, admit };
    this.#waiting.set(slot, waiting);
    this.#deps.context.tasks.start(this.#probe(slot, waiting));
  }

  /** Handles an objection from the agent whose last session is `sessionNumber`. */
  handleObjection(speaker: AgentIdentity, sessionNumber: bigint, { probe }: Objection): void {
    if (probe === undefined) return;
    const { table, downs } = this.#deps;
    const slot = slotOf(speaker, probe);
    const waiting = this.#waiting.get(slot);
    if (waiting?.hello.nonce === probe.nonce && waiting.speaker.key === speaker.key) {
      this.#waiting.delete(slot);
      const value = { nonce: probe.nonce };
      downs.sendUnsequenced(speaker, { body: { case: "helloRefused", value } });
    }
    // Only an agent that came back after a refusal is surely alive. A first Hello may be a delayed
    // one from a process that has ended.
    const session = table.get(speaker.workload);
    if (probe.seniority?.duplicate === true && session?.agent.session === Number(sessionNumber)) {
      this.#report(session, listedAddresses(probe.addresses).join(", ") || "an unknown address");
    }
  }

  /** True if another agent may be alive under the workload's identity. */
  #isContested(workload: string, { seniority, displaced, lastSession, nonce }: Hello): boolean {
    const { context, logs, table, others } = this.#deps;
    if (seniority === undefined || !logs.registry.has(workload)) return false;
    const own = table.get(workload);
    if (own?.agent.nonce === nonce) return false;
    if (seniority.duplicate || displaced) return true;
    if (own !== undefined && own.agent.session > lastSession) {
      if (own.status.state !== AgentState.OFFLINE) return true;
    }
    const other = others.get(workload);
    return (
      other !== undefined &&
      other.session > Math.max(Number(lastSession), own?.agent.session ?? 0) &&
      other.state !== AgentState.OFFLINE &&
      others.silentMs(other) <
        context.stalls.extend(
          2 * context.heartbeatMs * DEAD_INTERVALS,
          context.moment().monotonicMs,
        )
    );
  }

  *#probe(slot: string, waiting: Waiting): Task<void> {
    const { context, logs, table, downs } = this.#deps;
    const { speaker, hello } = waiting;
    const { workload, key } = speaker;
    const before = table.last(workload);
    const value = {
      nonce: hello.nonce,
      gateway: context.instance,
      seniority: hello.seniority,
      addresses: listedAddresses(hello.inventory?.addresses ?? []),
    };
    // A known duplicate must not take over while the original only restarts or reconnects.
    const waitMs = hello.seniority?.duplicate ? context.heartbeatMs * DEAD_INTERVALS : WAIT_MS;
    for (let waitedMs = 0; waitedMs < waitMs; waitedMs += PROBE_INTERVAL_MS) {
      downs.sendUnsequenced(speaker, { body: { case: "identityProbe", value } });
      yield* pause(PROBE_INTERVAL_MS);
      if (this.#waiting.get(slot) !== waiting) return;
    }
    this.#waiting.delete(slot);
    // A session opened in the meantime is newer than this Hello, and the key may have been revoked.
    const isCurrent = (table.get(workload) ?? before) === before;
    if (isCurrent && logs.registry.authorizeKey(workload, key) !== undefined) waiting.admit();
  }

  #report(session: Session, addresses: string): void {
    const { outbox, tasks, moment } = this.#deps.context;
    const isNew = !this.#refusedMs.has(session);
    this.#refusedMs.set(session, moment().monotonicMs);
    session.status.setDuplicate(addresses);
    if (isNew) {
      const { workload } = session.agent;
      outbox.log("error", "a second agent with the same identity is refused", {
        workload,
        addresses,
      });
      tasks.start(this.#expire(session));
    }
  }

  *#expire(session: Session): Task<void> {
    const { moment } = this.#deps.context;
    for (let leftMs = REPORTED_MS; leftMs > 0;) {
      yield* pause(Math.ceil(leftMs));
      leftMs = (this.#refusedMs.get(session) ?? 0) + REPORTED_MS - moment().monotonicMs;
    }
    this.#refusedMs.delete(session);
    session.status.setDuplicate(undefined);
  }
}

/** Duplicates wait long, so they get their own slot and never hold up a restarted original. */
function slotOf({ workload }: AgentIdentity, { seniority }: Pick<Hello, "seniority">): string {
  return seniority?.duplicate === true ? `${workload}/duplicate` : workload;
}

/** Returns a few addresses that are safe to print. The input comes from a host and is shown to operators. */
function listedAddresses(reported: readonly string[]): string[] {
  return reported
    .slice(0, ADDRESSES_SHOWN)
    .map((text) => text.split(/[/%]/, 1)[0] ?? "")
    .filter((address) => ADDRESS.test(address));
}
