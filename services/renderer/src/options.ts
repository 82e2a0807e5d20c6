import { defaultsOf, ms, type OwnValues, ownOptions } from "@ringwall/bus";
import { CONTENT_REUSE_MS } from "@ringwall/streams";

const DEBOUNCE_LIMITS = { most: 60_000 };

/** The renderer's own flags and environment variables. */
export const OWN_OPTIONS = ownOptions("RINGWALL_", {
  quietMs: ms(10, DEBOUNCE_LIMITS, "debounce delay before a burst of changes is rendered, in ms"),
  windowMs: ms(100, DEBOUNCE_LIMITS, "maximum debounce delay of a change, in ms"),
  restMs: ms(1_000, DEBOUNCE_LIMITS, "maximum delay of workload changes after wide renders, in ms"),
});

/** The parsed values of `OWN_OPTIONS`. */
export type RendererFlags = OwnValues<typeof OWN_OPTIONS>;

/** Intervals of the renderer. */
export interface RendererOptions extends RendererFlags {
  /** Content older than this is rewritten before a batch refers to it. Default: 1 minute. */
  readonly contentAgeMs: number;
  /** Delay before a failed operation is retried. Default: 1 second. */
  readonly retryMs: number;
  /** Polling interval while the control plane is held. Default: 10 seconds. */
  readonly heldCheckMs: number;
  /** The number of guests from which a set of peers is wide. Default: 200. */
  readonly wideGuests: number;
}

/** The defaults. */
export const DEFAULT_OPTIONS: RendererOptions = {
  ...defaultsOf(OWN_OPTIONS),
  contentAgeMs: CONTENT_REUSE_MS,
  retryMs: 1_000,
  heldCheckMs: 10_000,
  wideGuests: 200,
};
