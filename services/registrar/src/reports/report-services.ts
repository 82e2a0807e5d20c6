/** The parts of an agent's report that concern single services. */
import { create } from "@bufbuild/protobuf";
import { strictCheck } from "@ringwall/endpointmeta";
import {
  type ReportWorkloadRequest,
  type RowProblem,
  RowProblemSchema,
  ServiceAnnotationsSchema,
  WorkloadSource,
} from "@ringwall/wire";

const MAX_NAME_LENGTH = 128;
const MAX_MESSAGE_LENGTH = 200;

/**
 * Returns the report with its described services in `services` and `serviceAnnotations`, as a pod's are,
 * and with `draining` only if the whole workload drains.
 */
export function normalizeServices(request: ReportWorkloadRequest): ReportWorkloadRequest {
  const { describedServices, drainedServices } = request;
  if (describedServices.length + drainedServices.length === 0) return request;
  if (request.source !== WorkloadSource.AGENT)
    return { ...request, describedServices: [], drainedServices: [] };
  const draining = request.draining && drainedServices.length === 0;
  if (describedServices.length === 0) return { ...request, draining };
  const served = describedServices.filter(({ problem }) => problem === "");
  return {
    ...request,
    draining,
    services: served.map(({ service }) => service),
    annotations: {},
    serviceAnnotations: served.map(({ service, annotations }) =>
      create(ServiceAnnotationsSchema, { service, annotations }),
    ),
  };
}

/** Returns the problems for which the agent itself asks that a service gets no row. */
export function describedProblems({ describedServices }: ReportWorkloadRequest): RowProblem[] {
  return describedServices
    .filter(({ problem }) => problem !== "")
    .map(({ service, problem }) =>
      withServiceName(
        create(RowProblemSchema, {
          code: "service_not_described",
          service: service.slice(0, MAX_NAME_LENGTH),
          message: problem.slice(0, MAX_MESSAGE_LENGTH),
          refused: true,
        }),
      ),
    );
}

/** Runs the strict check on a report's own annotations, and on those of its described services. */
export function strictProblems(request: ReportWorkloadRequest): RowProblem[] {
  const check = (service: string, annotations: Readonly<Record<string, string>>) =>
    strictCheck(annotations).map((problem) =>
      create(RowProblemSchema, { ...problem, service, refused: request.strict }),
    );
  return [
    ...check("", request.annotations),
    ...request.describedServices.flatMap(({ service, annotations }) =>
      check(service.slice(0, MAX_NAME_LENGTH), annotations).map(withServiceName),
    ),
  ];
}

/** Starts the message with the service, because `status` shows nothing but the message. */
export function withServiceName(problem: RowProblem): RowProblem {
  return { ...problem, message: `${problem.service}: ${problem.message}` };
}
