import { Context, Outbox, type StepClock } from "@ringwall/actor";
import type { LogContext } from "@ringwall/streams";
import type { ServiceEnv } from "./service-definition.ts";

/** Dependencies shared by all components of a service. */
export interface ServiceContext<Options extends object> extends LogContext {
  readonly instance: string;
  /** The environment that this instance is configured to serve. */
  readonly environment: string;
  readonly options: Options;
  /** Returns the clock readings and random source of the current step. */
  readonly moment: () => StepClock;
  /** Sampling ratio for work that arrives without a trace, from 0 to 1. */
  readonly traceRatio: number;
  /** Returns a new id for a fenced write. Ids are unique across restarts of an instance. */
  readonly nextWrite: () => string;
}

/** Creates a service's shared context. `options` must be complete, with defaults applied. */
export function serviceContext<Options extends object>(
  { names, instance, environment, traceRatio = 1 }: Omit<ServiceEnv, "options">,
  options: Options,
  moment: () => StepClock,
): ServiceContext<Options> {
  const outbox = new Outbox();
  let life = "";
  let writes = 0;
  const nextWrite = () => {
    // The timestamp keeps a write from an earlier run from being mistaken for one of this run.
    life ||= `${instance}-${Math.trunc(moment().wallMs).toString(36)}`;
    writes += 1;
    return `${life}:${writes}`;
  };
  const tasks = new Context(outbox, moment);
  return { names, instance, environment, options, outbox, tasks, moment, traceRatio, nextWrite };
}
