export { Actor, MAILBOX_HIGH_WATER_MARK } from "./actor.ts";
export { APPEND_WINDOW } from "./chain.ts";
export { type Clock, systemClock } from "./clock.ts";
export * from "./driver.ts";
export type * from "./effect.ts";
export type * from "./message.ts";
export type * from "./reducer.ts";
export { type RunningActor, runActor } from "./run.ts";
export { StallTracker } from "./stall-tracker.ts";
export {
  Context,
  type Delivery,
  type FollowCallbacks,
  type FollowOptions,
} from "./tasks/context.ts";
export { EffectFailed } from "./tasks/effect-failed.ts";
export { Mutex } from "./tasks/mutex.ts";
export { Outbox } from "./tasks/outbox.ts";
export { parallel } from "./tasks/parallel.ts";
export * from "./tasks/reads.ts";
export { scan } from "./tasks/scan.ts";
export {
  ask,
  chain,
  pause,
  pauseUntilTick,
  type Task,
  waitForSignal,
  yieldToMailbox,
} from "./tasks/task.ts";
export { TaskQueue } from "./tasks/task-queue.ts";
export { Tasks } from "./tasks/tasks.ts";
export { afterTick, repeatOnTick } from "./tick.ts";
export * from "./trace.ts";
export { type CoalescedTraces, SPAN_LINKS_LIMIT, TraceCoalescer } from "./trace-coalescer.ts";
export { urgent } from "./urgent.ts";
