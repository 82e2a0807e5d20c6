import type { EnforcementMode } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import type { Logs } from "../logs/logs.ts";

/** A summary of a workload's head (newest version) in VERSIONS. */
export interface HeadView {
  readonly epoch: bigint;
  /** 0 if the workload has no version or was removed. */
  readonly version: number;
  readonly mode: EnforcementMode;
}

/** Looks up a workload's head. */
export type HeadLookup = (workload: string) => HeadView;

/** Returns a head lookup over the logs. The mode is UNSPECIFIED until the body has been loaded. */
export function createHeadLookup(logs: Logs, bodies: BodyCache): HeadLookup {
  return (workload) => {
    const { epoch, heads } = logs.versions;
    const { version, digest } = heads.get(workload) ?? { version: 0, digest: "" };
    return { epoch, version: digest === "" ? 0 : version, mode: bodies.modeOf(digest) };
  };
}
