import type { Effect, Message, Reducer, StepClock } from "@ringwall/actor";
import type { Canonical } from "@ringwall/rendered";
import type { InventoryReport, WorkloadPolicy } from "@ringwall/wire";
import type { ApplyOutcome, ApplyRequest } from "../apply.ts";
import type { BootState } from "../boot.ts";
import type { AgentEnv, AgentMessage } from "./contract.ts";
import type { SessionStatus } from "./phase.ts";
import { AgentSession } from "./session.ts";

/** A synchronous stand-in for a host's backend and store. Its state outlives the actor. */
export interface SynchronousHost {
  /** Installs the stored policy. */
  boot(): BootState;
  /** Installs a policy and stores it. */
  apply(order: ApplyRequest): ApplyOutcome;
  /** Repairs drift and returns the number of differences. */
  drift(expected: Canonical<WorkloadPolicy>): number;
}

/** An agent session wrapped as an actor. */
export interface AgentActor extends Reducer {
  /** The session's status. Undefined before `start`. */
  readonly status: SessionStatus | undefined;
}

/**
 * Wraps an agent session as an actor for simulation, performing host effects synchronously within
 * each step. On `start` it boots, listens on its down subject and sends Hello, with `inventory` if
 * given.
 */
export function createAgentActor(
  env: AgentEnv,
  host: SynchronousHost,
  inventory?: InventoryReport,
): AgentActor {
  let session: AgentSession | undefined;

  function take(message: AgentMessage, moment: StepClock): Effect[] {
    const effects: Effect[] = [];
    for (const effect of session?.step(message, moment) ?? []) {
      switch (effect.kind) {
        case "apply": {
          const outcome = host.apply(effect);
          effects.push(...take({ kind: "applied", outcome }, moment));
          break;
        }
        case "check-drift": {
          const repaired = host.drift(effect.policy);
          effects.push(...take({ kind: "drift", repaired, detail: "" }, moment));
          break;
        }
        case "save-rollback":
        case "clear-rollback":
        case "flows-stored":
        case "read-validator-version":
        case "read-counters":
          break;
        default:
          effects.push(effect);
      }
    }
    return effects;
  }

  return {
    get status() {
      return session?.status;
    },
    step: (message: Message, moment: StepClock): readonly Effect[] => {
      switch (message.kind) {
        case "start": {
          session = new AgentSession(env, host.boot());
          const listen: Effect = {
            kind: "listen",
            listener: "down",
            subject: env.subjects.down,
          };
          const told =
            inventory === undefined ? [] : take({ kind: "inventory", report: inventory }, moment);
          return [listen, ...told, ...take(message, moment)];
        }
        case "reconnected":
        case "stop":
        case "timer":
        case "delivery":
          return take(message, moment);
        default:
          return [];
      }
    },
  };
}
