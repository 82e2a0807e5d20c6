import {
  type FleetModel,
  lintTestFindings,
  surelyPassesTests,
  testDeadlineFindings,
  testFindings,
} from "@ringwall/analysis";
import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  clusterHoldReason,
  type Finding,
  folderOf,
  type ParsedTree,
  workloadSpec,
} from "@ringwall/policy";
import { readFleetModel } from "../fleet/fleet.ts";
import { listWorkloads } from "../fleet/registry.ts";
import type { Operator } from "../operator.ts";
import { withLivePolicies } from "../tree/cluster-policies.ts";
import type { BeforeAfter, Comparison } from "./before-after.ts";
import { withSizeLimitError } from "./connection-effect.ts";

/** Parsed documents, with a function that maps findings to their source files. */
export interface TestedTree {
  readonly documents: ParsedTree;
  readonly locate: (findings: readonly Finding[]) => readonly FindingLine[];
}

/** Counts the connection tests in a tree. */
export function countTests({ configuration }: ParsedTree): number {
  return (configuration.connectionTests ?? []).reduce((sum, { tests }) => sum + tests.length, 0);
}

/** Runs a tree's connection tests for `lint`: by the rules alone, and with warnings for what deadlines do to them. */
export async function runTests(
  operator: Operator,
  { documents, locate }: TestedTree,
): Promise<readonly FindingLine[]> {
  if (countTests(documents) === 0) return [];
  const { workloads } = await listWorkloads(operator);
  const tree = await withLivePolicies(operator, documents);
  const specs = workloads.map(workloadSpec);
  return locate(
    withSizeLimitError(() => [
      ...lintTestFindings(tree, specs),
      ...testDeadlineFindings(tree, specs),
    ]),
  );
}

/** The outcome of tests that take always-accept ports into account. */
export interface HostTestResult {
  readonly failed: readonly FindingLine[];
  /** Failures that only agents' reports cause, as the warnings that a commit would get. */
  readonly warnings: readonly FindingLine[];
  /** Warnings about the tests that pass only until a deadline. */
  readonly expiring: readonly FindingLine[];
  /** Ids of workloads whose always-accept ports are unknown. */
  readonly unknown: readonly string[];
}

/** Runs the tests of a tree as the hosts would answer: by the rules and the model of the fleet. */
export async function runHostTests(
  operator: Operator,
  { documents, locate }: TestedTree,
): Promise<HostTestResult> {
  if (countTests(documents) === 0) return { failed: [], warnings: [], expiring: [], unknown: [] };
  const { workloads } = await listWorkloads(operator);
  const model = await readFleetModel(operator, workloads);
  const tree = await withLivePolicies(operator, documents);
  const reason = clusterHoldReason(tree.configuration);
  if (reason !== undefined) {
    throw new OperatorError("refused", `the tests cannot be decided, because ${reason}`);
  }
  return {
    failed: locate(withSizeLimitError(() => testFindings(tree, model.workloads, undefined, model))),
    warnings: locate(modelWarnings(tree, model)),
    expiring: locate(withSizeLimitError(() => testDeadlineFindings(tree, model.workloads, model))),
    unknown: model.unknown,
  };
}

/**
 * Warns of tests that an accepted change's tree fails only because of always-accept ports or guests' gaps.
 * Agents report these themselves, so a compromised host could block every commit if they were errors.
 */
export async function commitWarnings(comparison: Comparison): Promise<Finding[]> {
  const { change } = comparison;
  const folder = `${folderOf("ConnectionTests")}/`;
  const hasTests = [...change.base.files, ...change.puts].some(({ path }) =>
    path.startsWith(folder),
  );
  if (!hasTests) return [];
  try {
    const { tree, model } = await comparison.withModel();
    return modelWarnings(tree, model);
  } catch (error) {
    // The commit is already stored, so a failed check must not fail the command.
    if (!(error instanceof OperatorError)) throw error;
    const message = `tests were not checked against always-accept ports: ${error.message}`;
    return [{ path: "", rule: "test-failed", message, warning: true }];
  }
}

function modelWarnings(tree: ParsedTree, model: FleetModel | undefined): Finding[] {
  if (model === undefined) return [];
  const { workloads } = model;
  const keyOf = ({ file, line, path }: Finding) => `${file}:${line}:${path}`;
  return withSizeLimitError(() => {
    const failed = testFindings(tree, workloads, undefined, model);
    const byRules = new Set((failed.length === 0 ? [] : testFindings(tree, workloads)).map(keyOf));
    return failed
      .filter((finding) => !byRules.has(keyOf(finding)))
      .map((finding): Finding => ({ ...finding, warning: true }));
  });
}

/**
 * Runs the connection tests of the tree after a change. A test that already failed before it, or
 * that fails only because of what an agent reports, is reported as a warning.
 */
export function testChange(
  { before, tree, workloads, model }: BeforeAfter,
  locate: TestedTree["locate"],
): readonly FindingLine[] {
  const byRules = withSizeLimitError(() =>
    surelyPassesTests(tree.configuration, workloads) ? [] : testFindings(tree, workloads, before),
  );
  const expiring = withSizeLimitError(() => testDeadlineFindings(tree, workloads));
  return locate([...byRules, ...expiring, ...modelWarnings(tree, model)]);
}

/** Error hint for a change that breaks connection tests or may deny observed flows. */
export const OVERRIDE_HINT =
  'fix the rules or the tests, or apply with --override "why" if this is intended';
