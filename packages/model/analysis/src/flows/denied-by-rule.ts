import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { RecordedConnections } from "../connections/recorded-connections.ts";
import type { Labelled } from "./fleet-index.ts";
import type { FlowTable, Span } from "./flow-table.ts";
import { protocolOf, recordedPort } from "./protocol.ts";
import { recordedCaller } from "./source.ts";
import type { ObservedFlow } from "./stored-day.ts";

/** The documents that rules are compiled from. */
export type RuleDocuments = Pick<Configuration, "addressGroups" | "rulesets" | "services">;

/**
 * Returns a test for whether a deny rule decides one of the table's flows. It uses the current
 * documents, because the recorded verdict may predate the rule. Throws FleetTooLargeError.
 */
export function createDenyTest(
  documents: RuleDocuments,
  fleet: readonly Labelled[],
  table: FlowTable,
  span: Span,
): (workload: string, flow: ObservedFlow) => boolean {
  if (documents.rulesets.every(({ tier }) => tier === undefined)) return () => false;
  // The fleet's labels already include those of the inventory.
  const configuration = { ...documents, routes: [], inventory: [] };
  const workloads = fleet.map(
    (each): WorkloadSpec => ({
      ...each,
      rows: [],
      outbounds: [],
      presence: "live",
      enforced: false,
    }),
  );
  const days = fleet.flatMap(({ id }) => table.days(id));
  const sources = [...new Set(days.flatMap((day) => [...day.sources(span.sinceS)]))];
  const indexes = new Map(sources.map((source, at) => [source, at]));
  const parties = sources.map(recordedCaller);
  const recorded = new RecordedConnections(configuration, configuration, workloads, parties);
  return (workload, { source, protocol, port }) =>
    recorded.isDeniedByRule(
      table.direction,
      workload,
      indexes.get(source) ?? -1,
      protocolOf(protocol),
      recordedPort(protocol, port),
    );
}
