import { defaultsOf, ms, type OwnValues, ownOptions } from "@ringwall/bus";

const MOST = { most: 60_000 };

/** The renderer's own flags and environment variables. */
export const OWN_OPTIONS = ownOptions("RINGWALL_", {
  quietMs: ms(10, MOST, "quiet time before changes that follow one another are rendered, in ms"),
  windowMs: ms(100, MOST, "longest time that a change waits for quiet, in ms"),
});

/** Their values. */
export type RendererFlags = OwnValues<typeof OWN_OPTIONS>;

/** Intervals of the renderer. */
export interface RendererOptions extends RendererFlags {
  /** Age above which content is stored again before it is named. */
  readonly contentAgeMs: number;
  /** Wait before something that failed is tried again. */
  readonly retryMs: number;
  /** How often a held control plane is looked at again. */
  readonly heldCheckMs: number;
}

/** The defaults. */
export const DEFAULT_OPTIONS: RendererOptions = {
  ...defaultsOf(OWN_OPTIONS),
  contentAgeMs: 60 * 60 * 1000,
  retryMs: 1_000,
  heldCheckMs: 10_000,
};
