import { FleetModel, liveTestFindings, testDeadlineFindings } from "@ringwall/analysis";
import { type FindingLine, OperatorError } from "@ringwall/basics";
import { clusterHoldReason } from "@ringwall/policy";
import { listWorkloads } from "../fleet/registry.ts";
import { listStatus } from "../fleet/status.ts";
import type { Operator } from "../operator.ts";
import { withLivePolicies } from "../tree/cluster-policies.ts";
import { withSizeLimitError } from "./connection-effect.ts";
import { countTests, type TestedTree } from "./connection-tests.ts";

/** The outcome of tests in which only an enforced rule proves a denial. */
export interface LiveTestResult {
  readonly failed: readonly FindingLine[];
  /** Warnings about the tests that pass only until a deadline. */
  readonly expiring: readonly FindingLine[];
  /** Ids of workloads whose always-accept ports are unknown. */
  readonly unknown: readonly string[];
  /** Ids of the workloads on which a denial depends, and that are not known to enforce it. */
  readonly unenforced: readonly string[];
}

/** Runs a tree's tests against the hosts as they are. Throws OperatorError, also if no gateway answers. */
export async function runLiveTests(
  operator: Operator,
  { documents, locate }: TestedTree,
): Promise<LiveTestResult> {
  if (countTests(documents) === 0) return { failed: [], expiring: [], unknown: [], unenforced: [] };
  const [{ workloads }, statuses, tree] = await Promise.all([
    listWorkloads(operator),
    listStatus(operator),
    withLivePolicies(operator, documents),
  ]);
  const reason = clusterHoldReason(tree.configuration);
  if (reason !== undefined)
    throw new OperatorError("refused", `the tests cannot be decided, because ${reason}`);
  const model = new FleetModel(workloads, statuses);
  const { findings, unenforced } = withSizeLimitError(() => liveTestFindings(tree, model));
  const expiring = withSizeLimitError(() =>
    testDeadlineFindings(tree, model.workloads, model, true),
  );
  return {
    failed: locate(findings),
    expiring: locate(expiring),
    unknown: model.unknown,
    unenforced,
  };
}
