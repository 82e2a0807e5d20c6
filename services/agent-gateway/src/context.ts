import type { Context, Outbox, StepClock } from "@ringwall/actor";
import type { Names } from "@ringwall/streams";

/** Dependencies shared by all components of the gateway. */
export interface GatewayContext {
  readonly names: Names;
  readonly instance: string;
  /** Interval of agents' heartbeats and of pulses, the gateway's keepalives to agents. */
  readonly heartbeatMs: number;
  readonly outbox: Outbox;
  readonly tasks: Context;
  /** Returns the clock readings and random source of the current step. */
  readonly moment: () => StepClock;
}
