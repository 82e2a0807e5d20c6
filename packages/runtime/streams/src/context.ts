import type { Context, Outbox } from "@ringwall/actor";
import type { Names } from "./names.ts";

/** The dependencies that a stream reader gets from the reducer that hosts it. */
export interface LogContext {
  readonly names: Names;
  readonly outbox: Outbox;
  readonly tasks: Context;
}
