import type { Revisions } from "./estate.ts";

/** A state that one node must reach: `count` of its pods, with ids that start alike, have a rule. */
export interface Expectation {
  readonly node: number;
  readonly idPrefix: string;
  readonly count: number;
  /** The port, and optionally a peer, that a rule must name. If absent, any policy will do. */
  readonly admits?: { readonly port: number; readonly peer?: string };
}

/** An address that takes the place of another in the rules of every pod. */
export interface Replacement {
  /** A peer of the rule for metrics, or an endpoint of the route for all callers. */
  readonly kind: "peer" | "endpoint";
  readonly added: string;
  readonly removed?: string;
}

/** The requests to a process of nodes, with their results. Times are fractional Unix milliseconds. */
export interface NodesApi {
  /** Boots the agents of `nodes`, without connecting. */
  start(url: string, nodes: readonly number[]): Promise<void>;
  /** Opens one connection for each node. */
  connect(): Promise<void>;
  /** Waits for all expectations, and returns when the last one was met. */
  reach(expectations: readonly Expectation[]): Promise<number>;
  /** Waits until every pod's installed rules have a replacement, and returns when the last did. */
  awaitInstalled(replacement: Replacement): Promise<number>;
  /** Returns the first difference between the nodes' rules and the estate, or "" if there is none. */
  verify(pods: number, revisions: Revisions): Promise<string>;
  /** Returns how often a pod has received another policy or version so far. */
  updates(): Promise<number>;
}

export interface Request {
  readonly id: number;
  readonly method: keyof NodesApi;
  readonly args: readonly unknown[];
}

export interface Response {
  readonly id: number;
  readonly result: unknown;
}
