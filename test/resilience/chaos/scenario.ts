import type { PlaneOptions } from "../../support/plane/control-plane.ts";
import type { Size, Trial } from "./trial.ts";

/** A scenario's measurements. The runner checks correctness. */
export interface Measured {
  /**
   * Milliseconds until all agents have the latest policy. Measured from the start of the fault, or
   * from its end if the fault blocks all progress.
   */
  readonly toHeadMs: number;
  /** Extra text for the results table. */
  readonly note?: string;
}

/**
 * The fixture that a scenario runs on:
 *
 * - `shared`: reused by scenarios that leave it intact
 * - `fresh`: used by this scenario only
 * - `cluster`: three NATS servers
 * - `proxied`: the services connect through a faulty proxy
 * - `proxied-agents`: the agents connect through a faulty proxy
 * - `small-disk`: the store is on a disk that can be filled
 */
export type GroundKind =
  "shared" | "fresh" | "cluster" | "proxied" | "proxied-agents" | "small-disk";

/** A chaos test: injects a fault while the fleet is being changed. */
export interface Scenario {
  readonly name: string;
  /** The fault in a few words. */
  readonly fault: string;
  /** If true, the scenario runs by default only at size `full`. */
  readonly fullOnly?: boolean;
  /** Number of in-process agents. Default: 32 at size `ci`, 200 at size `full`. */
  agents?(size: Size): number;
  /** The fixture. Default: `shared`, with one server and two instances of each service. */
  readonly ground?: GroundKind;
  /** Extra settings for the services. Requires a fixture other than `shared`. */
  readonly settings?: PlaneOptions["settings"];
  run(trial: Trial): Promise<Measured>;
}

/** Thrown by a scenario that can't be run here. */
export class Skipped extends Error {}
