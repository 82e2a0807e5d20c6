import type { Operator } from "@ringwall/client";
import type { Queries, QueryName } from "../../shared/queries.ts";
import type { ConnectionTracker } from "../connection-tracker.ts";
import type { FleetView } from "../fleet-view.ts";
import type { FlowStore } from "../flow-store.ts";
import type { LiveFleet } from "../live-fleet.ts";

/** The data sources for answering queries. */
export interface Sources {
  readonly operator: Operator;
  readonly live: LiveFleet;
  readonly fleetView: FleetView;
  readonly link: ConnectionTracker;
  readonly flows: FlowStore;
}

/** Defines each query: `answer` computes it, and `stamp` is its cache key. */
export type QueryHandlers<Names extends QueryName = QueryName> = {
  readonly [Name in Names]: {
    stamp(ask: Queries[Name]["ask"]): string | undefined;
    answer(
      ask: Queries[Name]["ask"],
    ): Queries[Name]["answer"] | undefined | Promise<Queries[Name]["answer"] | undefined>;
  };
};

/** Refresh interval for observed flows, which hosts report only periodically. */
const FLOWS_REFRESH_MS = 30_000;

/** The parts of cache keys that several queries share. */
export interface Stamps {
  ofRules(): string;
  ofHosts(): string;
  /** Changes whenever observed flows are due to be read again. */
  ofFlowPeriod(): string;
  /** For queries that call services: keeps the last answer while the connection is lost. */
  unlessLost(stamp: string): string | undefined;
}

/** Returns the shared parts of cache keys. */
export function createStamps({ fleetView, link }: Sources): Stamps {
  const ofRules = (): string => `${fleetView.rulesStamp} ${fleetView.isOld}`;
  return {
    ofRules,
    ofHosts: () => `${ofRules()} ${fleetView.reportsStamp}`,
    ofFlowPeriod: () => `${Math.floor(Date.now() / FLOWS_REFRESH_MS)}`,
    unlessLost: (stamp) => (link.isLost ? undefined : stamp),
  };
}
