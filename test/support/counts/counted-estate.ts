import type { ClusterServiceSpec, RouteSpec } from "@ringwall/policy";
import type { Document, Operator, Reported } from "../plane/operator.ts";

/** The operations that change a fleet. */
export type FleetOperator = Pick<Operator, "commit" | "report" | "reportAll">;

/** A change whose cost is counted. It never restores an earlier state, whose content is stored. */
export interface CountedChange {
  /** Number of guests whose policy changes. */
  readonly affected: number;
  /** A change that is delivered first, and not counted. */
  readonly setup?: CountedChange;
  readonly make: (operator: FleetOperator) => Promise<void>;
}

/** A fleet, and the changes to make in it. */
export interface CountedEstate {
  readonly tree: readonly Document[];
  /** Kubernetes objects whose policies are translated. Only a simulated fleet takes them. */
  readonly cluster?: readonly object[];
  /** The Services of that cluster. */
  readonly services?: readonly ClusterServiceSpec[];
  /** The routes that are translated from it. */
  readonly routes?: readonly RouteSpec[];
  readonly hosts: readonly Reported[];
  /** True if the hosts are admitted as its nodes. Their agents then report them. */
  readonly hasNodes?: boolean;
  readonly guests: readonly Reported[];
  /** By name, in order. */
  readonly changes: ReadonlyMap<string, CountedChange>;
}
