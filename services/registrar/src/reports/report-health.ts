import { create } from "@bufbuild/protobuf";
import { CHECK_ANNOTATION, CHECK_EXPECT_ANNOTATION, isCheckOption } from "@ringwall/endpointmeta";
import {
  type CheckResult,
  CheckResultSchema,
  type EndpointRow,
  type ReportWorkloadRequest,
  type WorkloadRecord,
  WorkloadSource,
} from "@ringwall/wire";
import type { ParsedServices } from "./parse-result.ts";
import { type CheckContext, nextCheckResult } from "./report-check-result.ts";

const MAX_FAILURE_LENGTH = 200;
const MAX_PROBLEM_LENGTH = 300;

const NOT_CHECKED = `${CHECK_ANNOTATION} has no effect`;

const NO_RESULT = create(CheckResultSchema, { failure: "the agent reported no result" });
/**
 * An agent that supports a check's options keeps them on its host. One that reports them only connects,
 * and so passes a replica too.
 */
const NOT_COMPARED = create(CheckResultSchema, {
  failure: `this agent does not support ${CHECK_EXPECT_ANNOTATION}`,
});

/** Returns the rows, and what a report says about their health. Most reports say nothing. */
export function readHealth(
  request: ReportWorkloadRequest,
  services: ParsedServices,
  context: CheckContext,
): Pick<WorkloadRecord, "rows" | "check" | "hasRowChecks" | "endpointProblem"> {
  const rows = applyDrains(services.rows, request.drainedServices);
  const reported = request.source === WorkloadSource.AGENT ? request.check : undefined;
  const problem = findProblem(request, services, reported !== undefined);
  return {
    ...(request.describedServices.length > 0
      ? readRowChecks(request, rows, context)
      : { rows, ...(reported && { check: readCheck(request, undefined, context) }) }),
    ...(problem !== undefined && { endpointProblem: truncate(problem, MAX_PROBLEM_LENGTH) }),
  };
}

/** Returns the rows with exactly the services `drained` marked as drained. */
export function applyDrains(rows: EndpointRow[], drained: readonly string[]): EndpointRow[] {
  const isCurrent = (row: EndpointRow) =>
    drained.includes(row.service) === (row.drainedWeight !== undefined);
  // Replicas share their list of rows.
  if (rows.every(isCurrent)) return rows;
  return rows.map((row) => {
    if (isCurrent(row)) return row;
    const { drainedWeight, ...rest } = row;
    return drainedWeight === undefined
      ? { ...rest, weight: 0, drainedWeight: row.weight }
      : { ...rest, weight: drainedWeight };
  });
}

/** Gives each row its service's result. */
function readRowChecks(
  { describedServices }: ReportWorkloadRequest,
  unchecked: readonly EndpointRow[],
  context: CheckContext,
): Pick<WorkloadRecord, "rows" | "hasRowChecks"> {
  const results = new Map(
    describedServices
      .filter(({ annotations, check }) => check || Object.hasOwn(annotations, CHECK_ANNOTATION))
      .map((each) => [each.service, readCheck(each, each.service, context)]),
  );
  const rows = unchecked.map((row) => {
    const check = results.get(row.service);
    return check ? { ...row, check } : row;
  });
  return { rows, hasRowChecks: true };
}

function readCheck(
  { annotations, check = NO_RESULT }: Pick<ReportWorkloadRequest, "annotations" | "check">,
  service: string | undefined,
  context: CheckContext,
): CheckResult {
  const reported = Object.hasOwn(annotations, CHECK_EXPECT_ANNOTATION) ? NOT_COMPARED : check;
  const failure = truncate(reported.failure, MAX_FAILURE_LENGTH);
  return { ...nextCheckResult(reported, service, context), failure };
}

function findProblem(
  { source, annotations, describedServices, annotationProblem }: ReportWorkloadRequest,
  { problems, strict, rows }: ParsedServices,
  isChecked: boolean,
): string | undefined {
  if (source === WorkloadSource.AGENT) {
    if (annotationProblem) return annotationProblem;
    const keys = [{ annotations }, ...describedServices].flatMap((each) =>
      Object.keys(each.annotations),
    );
    const option = keys.find(isCheckOption);
    if (option !== undefined) return `${option} has no effect: upgrade this host's agent`;
  }
  // Ringwall itself uses no reserved port, and a Kubernetes Service may have one.
  const found = problems[0] ?? strict.find(({ code }) => code !== "port-reserved");
  if (found !== undefined) return found.message;
  if (isChecked || rows.length === 0 || !Object.hasOwn(annotations, CHECK_ANNOTATION))
    return undefined;
  if (source === WorkloadSource.KUBERNETES) return `${NOT_CHECKED}: give the pod a readiness probe`;
  return source === WorkloadSource.AGENT
    ? `${NOT_CHECKED}: upgrade this host's agent`
    : `${NOT_CHECKED}: only an agent checks, and only the services that it reports itself`;
}

/** Half of a surrogate pair would be stored as another character, and never equal the next report. */
function truncate(text: string, length: number): string {
  return text.slice(0, length).replace(/[\ud800-\udbff]$/, "");
}
