/** The messages between the main thread and the worker. */
import type { NameWorker } from "./name-worker.ts";

export interface Call {
  readonly id: number;
  readonly method: keyof NameWorker;
  readonly args: readonly unknown[];
}

export type Report =
  | { readonly kind: "result"; readonly id: number; readonly value: unknown }
  | { readonly kind: "error"; readonly id: number; readonly error: unknown }
  | { readonly kind: "queue lost" };
