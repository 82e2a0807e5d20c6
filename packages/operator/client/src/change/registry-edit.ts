/** Works out what a write to the registry does to connection tests and recorded flows. */
import { type FailedTest, failedTests, surelyPassesTests, testFindings } from "@ringwall/analysis";
import {
  type Finding,
  type InventorySpec,
  type ParsedTree,
  type WorkloadRole,
  type WorkloadSpec,
  workloadRoles,
} from "@ringwall/policy";
import type { BeforeAfter, Configurations } from "./before-after.ts";
import { withSizeLimitError } from "./connection-effect.ts";

/** The parts of a write to the registry that rules depend on. */
export interface RegistryEdit {
  /** Each workload with all the labels that it will be registered with. Without `addresses`, it keeps its own. */
  readonly written: readonly {
    readonly id: string;
    readonly labels: WorkloadSpec["labels"];
    readonly addresses?: readonly string[] | undefined;
  }[];
  readonly removed: readonly string[];
}

const NEW_WORKLOAD = {
  addresses: [],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: false,
} as const;

/** Returns the fleet as it will be after an edit. */
export function workloadsAfter(
  workloads: readonly WorkloadSpec[],
  { written, removed }: RegistryEdit,
): WorkloadSpec[] {
  const byId = new Map(workloads.map((each) => [each.id, each]));
  for (const id of removed) byId.delete(id);
  for (const { id, labels, addresses } of written)
    byId.set(id, {
      ...(byId.get(id) ?? NEW_WORKLOAD),
      id,
      labels,
      ...(addresses && { addresses }),
    });
  return [...byId.values()];
}

/** Runs the connection tests on a changed fleet. A failure that the former fleet had too is a warning. */
export function fleetTestFindings(
  tree: ParsedTree,
  before: readonly WorkloadSpec[],
  after: readonly WorkloadSpec[],
): Finding[] {
  const { configuration } = tree;
  return withSizeLimitError(() => {
    if (surelyPassesTests(configuration, after)) return [];
    const known = new Set(failedTests(configuration, before).flatMap(partiesOf));
    const failures = failedTests(configuration, after);
    return testFindings(tree, after).map((finding, at) => {
      const isKnown = failures[at] && partiesOf(failures[at]).every((party) => known.has(party));
      return isKnown ? { ...finding, warning: true } : finding;
    });
  });
}

/** Names a failed assertion, and each source and destination for which it fails. */
function partiesOf({ document, test, part, connection }: FailedTest): string[] {
  const { callers, guests = [], called = [] } = connection ?? {};
  const sources = [...(callers?.addresses ?? []), ...guests].map((each) => `from ${each}`);
  const outside = callers?.prefixes.length ? ["from outside"] : [];
  return ["", ...sources, ...outside, ...called].map((party) =>
    JSON.stringify([document, test, part, party]),
  );
}

/**
 * Expresses a change of the workloads' labels and modes as one of the Inventory, which is what the flow
 * check compares. A removed workload loses its labels as a caller, while its agent keeps its rules.
 */
export function labelChangeSides(
  sides: Configurations,
  before: readonly WorkloadSpec[],
  after: readonly WorkloadSpec[],
): BeforeAfter {
  const { after: configuration } = sides;
  const rolesAfter = new Map(
    workloadRoles(configuration, after).map((role, at) => [after[at]?.id, role]),
  );
  const [former, later]: [InventorySpec[], InventorySpec[]] = [[], []];
  const rolesBefore = workloadRoles(configuration, before);
  const workloads = before.map((spec, at): WorkloadSpec => {
    const was = rolesBefore[at] ?? NO_ROLE;
    const is = rolesAfter.get(spec.id) ?? NO_ROLE;
    if (was.mode === is.mode && JSON.stringify(was.labels) === JSON.stringify(is.labels))
      return { ...spec, labels: was.labels, enforced: was.mode === "enforced" };
    const unit = { name: spec.id, workload: spec.id };
    former.push({ ...unit, labels: was.labels, mode: is === NO_ROLE ? is.mode : was.mode });
    later.push({ ...unit, labels: is.labels, mode: is.mode });
    return { ...spec, labels: {}, enforced: false };
  });
  return {
    ...sides,
    before: { ...configuration, inventory: former },
    after: { ...configuration, inventory: later },
    workloads,
  };
}

const NO_ROLE: WorkloadRole = { mode: "visibility", labels: {} };
