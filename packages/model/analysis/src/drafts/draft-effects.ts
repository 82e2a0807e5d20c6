/** What a draft does besides allowing the connections that it was written for. */
import type { Configuration, RulesetSpec } from "@ringwall/policy";
import { failedTests } from "../connection-tests/failed-tests.ts";
import { FleetTooLargeError } from "../connections/compared-fleet.ts";
import { closingWorkloads } from "../connections/connection-changes.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";
import type { Labelled } from "../flows/fleet-index.ts";
import { asEnforced } from "../flows/rule-for-flow.ts";
import type { DraftRule } from "../flows/ruleset-draft.ts";
import type { FlowDirection } from "../flows/stored-day.ts";
import type { AskedConnection } from "./needed-rules.ts";

/** A drafted ruleset, with the workloads in its scope. */
export interface WrittenRuleset {
  readonly spec: RulesetSpec;
  readonly direction: FlowDirection;
  readonly rules: readonly DraftRule[];
  readonly members: readonly string[];
}

export interface DraftEffects {
  /** The workloads that nobody asked about, but that the rules cover as sources or destinations. */
  readonly alsoFrom: readonly string[];
  readonly alsoTo: readonly string[];
  /** The workloads that lose other traffic once enforced. Null if the fleet is too large to tell. */
  readonly closes: Readonly<Record<FlowDirection, readonly string[]>> | null;
  /** The connection tests that the draft breaks. Null if the fleet is too large to tell. */
  readonly failingTests: readonly string[] | null;
}

interface DraftedChange {
  readonly before: Configuration;
  readonly after: Configuration;
  readonly fleet: FleetModel;
  /** Every workload, with its effective labels. */
  readonly labelled: readonly Labelled[];
}

export function draftEffects(
  { before, after, fleet, labelled }: DraftedChange,
  written: readonly WrittenRuleset[],
  connections: readonly AskedConnection[],
): DraftEffects {
  const othersAt = (end: "from" | "to", local: FlowDirection) => {
    const asked = new Set(
      connections.map(({ query }) => query[`${end}Holder`] ?? fleet.recordOf(query[end])?.id),
    );
    if (end === "to") for (const { verdict } of connections) asked.add(verdict.destination ?? "");
    const covered = written.flatMap(({ direction, members, rules }) => {
      if (direction === local) return members;
      const named = rules.flatMap(({ peers }) => peers.flatMap((peer) => peer.sources()));
      return direction === "inbound" ? [...named, ...fleet.guestsBehind(new Set(named))] : named;
    });
    return [...new Set(covered)].filter((id) => !asked.has(id)).sort();
  };
  // The labels already include those of the inventory.
  const rulesOf = (configuration: Configuration) => ({
    ...configuration,
    routes: [],
    inventory: [],
  });
  return {
    alsoFrom: othersAt("from", "outbound"),
    alsoTo: othersAt("to", "inbound"),
    closes: unlessTooLarge(() =>
      closingWorkloads(rulesOf(before), rulesOf(after), asEnforced(labelled)),
    ),
    failingTests: unlessTooLarge(() => {
      const broken = failedTests(after, fleet.workloads, before).filter(({ isNew }) => isNew);
      const names = broken.map(
        ({ document, test }) => `${after.connectionTests?.[document]?.name}/tests[${test}]`,
      );
      return [...new Set(names)];
    }),
  };
}

function unlessTooLarge<Result>(work: () => Result): Result | null {
  try {
    return work();
  } catch (error) {
    if (error instanceof FleetTooLargeError) return null;
    throw error;
  }
}
