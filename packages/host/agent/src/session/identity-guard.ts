import type { StepClock } from "@ringwall/actor";
import type { Down, IdentityProbe, Seniority } from "@ringwall/wire";
import { type AgentEffect, type AgentEnv, TIMERS } from "./contract.ts";
import { encodeObjection } from "./encode-up.ts";
import { nonce } from "./nonce.ts";
import type { Phase } from "./phase.ts";

/** The status detail of an agent that gateways refuse as a duplicate. */
export const DUPLICATE_STATUS =
  "DUPLICATE: another live agent has this identity; if this host is a clone, join it under its own id";

/** Own nonces that are remembered, so that the agent does not object to its own delayed Hello. */
const MAX_NONCES = 8;
/** Wait before a Hello is repeated while a gateway is probing for objections to it. */
const PROBED_RETRY_MS = 3000;
/** Wait after the first refusal. The second refusal is the one that operators see. */
const FIRST_RETRY_MS = 1000;
const REFUSED_RETRY_MS = 10_000;
/** A former duplicate that has held the identity for this long stops ranking as a duplicate. */
const PROBATION_MS = 3600_000;

const NO_EFFECTS: readonly AgentEffect[] = [];

/**
 * Defends the workload's identity against a clone. All agents with one key receive the same
 * messages, so each sees the probes about the others' Hellos and objects if it outranks the sender.
 * The rank lives in the agent, so it holds across gateways and across control plane restarts.
 */
export class IdentityGuard {
  readonly #env: AgentEnv;
  #nonces: readonly bigint[] = [];
  #firstSession = 0n;
  #lastSession = 0n;
  /** The highest session seen in any message, this agent's or another's. */
  #highestSession = 0n;
  /** Monotonic time until which the agent ranks as a duplicate; infinite while it is refused. */
  #duplicateUntilMs = Number.NEGATIVE_INFINITY;

  constructor(env: AgentEnv) {
    this.#env = env;
  }

  /** True from a refusal until the next session. */
  get isRefused(): boolean {
    return this.#duplicateUntilMs === Number.POSITIVE_INFINITY;
  }

  /** Returns the nonce for a new Hello. */
  newNonce(moment: StepClock): bigint {
    const next = nonce(moment);
    this.#nonces = [...this.#nonces, next].slice(-MAX_NONCES);
    return next;
  }

  /** Returns the fields of a Hello that decide between two agents. */
  claim({ monotonicMs }: StepClock): { seniority: Seniority; displaced: boolean } {
    return {
      seniority: {
        $typeName: "ringwall.v1.Seniority",
        duplicate: monotonicMs < this.#duplicateUntilMs,
        firstSession: this.#firstSession,
        lastSession: this.#lastSession,
      },
      displaced: this.#highestSession > this.#lastSession,
    };
  }

  /** Records that a gateway opened a session for this agent. */
  onSessionOpened(session: bigint, { monotonicMs }: StepClock): void {
    this.#firstSession ||= session;
    this.#lastSession = session;
    if (this.isRefused) this.#duplicateUntilMs = monotonicMs + PROBATION_MS;
  }

  /** Handles any message for the workload, whichever session it belongs to. */
  receive({ session, body }: Down, phase: Phase, moment: StepClock): readonly AgentEffect[] {
    if (session > this.#highestSession) this.#highestSession = session;
    if (body.case !== "identityProbe" && body.case !== "helloRefused") return NO_EFFECTS;
    if (phase.kind === "dialling" && body.value.nonce === phase.nonce) {
      return body.case === "helloRefused" ? this.#onRefused() : [retryHello(PROBED_RETRY_MS)];
    }
    return body.case === "identityProbe"
      ? this.#objectToProbe(body.value, phase, moment)
      : NO_EFFECTS;
  }

  #onRefused(): readonly AgentEffect[] {
    if (this.isRefused) return [retryHello(REFUSED_RETRY_MS)];
    this.#duplicateUntilMs = Number.POSITIVE_INFINITY;
    const fields = { workload: this.#env.workload };
    const message = "another live agent has this identity; this one is refused";
    return [{ kind: "log", level: "error", message, fields }, retryHello(FIRST_RETRY_MS)];
  }

  #objectToProbe(probe: IdentityProbe, phase: Phase, moment: StepClock): readonly AgentEffect[] {
    if (phase.kind === "closed" || this.#nonces.includes(probe.nonce)) return NO_EFFECTS;
    const { seniority } = this.claim(moment);
    if (probe.seniority === undefined || !outranks(seniority, probe.seniority)) return NO_EFFECTS;
    const payload = encodeObjection(this.#lastSession, probe);
    const subjects = new Set([this.#env.subjects.up(probe.gateway)]);
    if (phase.kind === "open") subjects.add(phase.up);
    return [...subjects].map((subject) => ({ kind: "publish", subject, payload }));
  }
}

function retryHello(delayMs: number): AgentEffect {
  return { kind: "timer", id: TIMERS.hello, delayMs };
}

/** The order that `Seniority` in session.proto defines. Of two agents, at most one outranks the other. */
function outranks(own: Seniority, other: Seniority): boolean {
  if (own.duplicate !== other.duplicate) return other.duplicate;
  if (own.firstSession === other.firstSession) return own.lastSession > other.lastSession;
  if (own.firstSession === 0n) return false;
  return other.firstSession === 0n || own.firstSession < other.firstSession;
}
