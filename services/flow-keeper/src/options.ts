import { choice, count, defaultsOf, type OwnValues, ownOptions } from "@ringwall/bus";

/** The flow-keeper's own flags and environment variables. */
export const OWN_OPTIONS = ownOptions("RINGWALL_", {
  flowBytes: count(
    2 * 1024 ** 3,
    { least: 1 },
    "size limit of stored flows in bytes; the oldest are deleted first",
  ),
  flowGuestRecords: count(
    50_000,
    { least: 1 },
    "maximum daily flow records of deleted pods and other guests; the oldest are deleted first",
  ),
  sampleFlows: choice(
    "refuse",
    ["refuse", "accept"],
    "whether to store made-up sample flows; `ringwall dev` accepts them",
  ),
});

/** The parsed values of `OWN_OPTIONS`. */
export type FlowOptions = OwnValues<typeof OWN_OPTIONS>;

/** The defaults. */
export const DEFAULT_OPTIONS = defaultsOf(OWN_OPTIONS);
