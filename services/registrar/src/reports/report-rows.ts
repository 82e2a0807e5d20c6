import { create } from "@bufbuild/protobuf";
import {
  checkRow,
  EndpointError,
  isServiceKey,
  readRow,
  usableAddresses,
} from "@ringwall/endpointmeta";
import {
  type EndpointRow,
  EndpointRowSchema,
  type ReportWorkloadRequest,
  type RowProblem,
  RowProblemSchema,
  type ServiceAnnotations,
  WorkloadSource,
} from "@ringwall/wire";
import type { ParsedServices, ParseResult } from "./parse-result.ts";
import { unreadableAddresses } from "./report-addresses.ts";
import { describedProblems, strictProblems, withServiceName } from "./report-services.ts";
import type { Scopes } from "./scopes.ts";

/** Outbound services that a workload declares: a comma list of service keys. */
const UPSTREAMS_ANNOTATION = "config.aether.io/upstreams";

/**
 * Parses a report's service declarations. The result is cached, because replicas send identical
 * ones.
 */
export function readServices(
  request: ReportWorkloadRequest,
  namespace: string,
  scopes: Scopes,
): ParsedServices {
  const { source, services, serviceAddresses, outbounds, annotations, strict } = request;
  const said = [source, namespace, services, serviceAddresses, outbounds, annotations, strict];
  const described = request.describedServices.map(({ service, problem }) => [service, problem]);
  return scopes.services.get(JSON.stringify([said, request.serviceAnnotations, described]), () => {
    const rows = readRows(request, namespace, scopes);
    for (const row of rows.values) {
      const { portClasses } = row;
      row.portClasses = scopes.portClasses.get(JSON.stringify(portClasses), () => portClasses);
    }
    const called = readOutbounds(request);
    return {
      rows: rows.values,
      outbounds: called.values,
      problems: [...describedProblems(request), ...rows.problems, ...called.problems],
      strict: strictProblems(request),
    };
  });
}

type DeclaredRow = Pick<ServiceAnnotations, "service" | "annotations">;

/** Returns the service and annotations of each row that a report declares, ordered by service. */
function declaredRows(request: ReportWorkloadRequest): DeclaredRow[] {
  const own = Map.groupBy(request.serviceAnnotations, ({ service }) => service);
  return [...new Set(request.services)]
    .sort()
    .flatMap<DeclaredRow>(
      (service) => own.get(service) ?? [{ service, annotations: request.annotations }],
    );
}

/** Parses a report's endpoint rows. Refused rows are omitted and reported as problems. */
function readRows(
  request: ReportWorkloadRequest,
  namespace: string,
  scopes: Scopes,
): ParseResult<EndpointRow> {
  const values: EndpointRow[] = [];
  const problems = unreadableAddresses(request.serviceAddresses);
  const elsewhere = servingAddresses(request, namespace, scopes);
  for (const { service, annotations } of declaredRows(request)) {
    try {
      const row = create(EndpointRowSchema, readRow(service, annotations));
      checkRow(row);
      if (mayServe(request.source, namespace, service, scopes)) {
        values.push(...elsewhere.map((address) => create(EndpointRowSchema, { ...row, address })));
      } else {
        problems.push(notAllowed(service, namespace, scopes));
      }
    } catch (error) {
      if (!(error instanceof EndpointError)) throw error;
      const problem = refusedRow(service, error);
      problems.push(request.describedServices.length > 0 ? withServiceName(problem) : problem);
    }
  }
  return { values, problems };
}

/**
 * Returns the addresses to create rows for. An empty string means all of the workload's addresses.
 */
function servingAddresses(
  request: ReportWorkloadRequest,
  namespace: string,
  scopes: Scopes,
): readonly string[] {
  return request.serviceAddresses.length === 0
    ? [""]
    : usableAddresses(request.serviceAddresses).filter((address) =>
        scopes.allowsAddress(namespace, address),
      );
}

/** Reads the declared outbound services of a report, in byte order. */
function readOutbounds(request: ReportWorkloadRequest): ParseResult<string> {
  const listed = [request, ...request.describedServices]
    .flatMap(({ annotations }) => (annotations[UPSTREAMS_ANNOTATION] ?? "").split(","))
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "");
  const all = [...new Set([...request.outbounds, ...listed])].sort();
  const problems = all
    .filter((outbound) => !isServiceKey(outbound))
    .map((value) =>
      create(RowProblemSchema, {
        code: "outbound",
        annotation: listed.includes(value) ? UPSTREAMS_ANNOTATION : "",
        value,
        message: `outbound ${JSON.stringify(value)} is not a service key; write <namespace>/<service>`,
        refused: true,
      }),
    );
  return { values: all.filter((outbound) => isServiceKey(outbound)), problems };
}

/**
 * Returns whether a source may declare a service. An agent is limited to its enrolment scope, and
 * may serve nothing without a namespace. Other sources act for the operator, so they are limited
 * only if the workload has a namespace.
 */
function mayServe(
  source: WorkloadSource,
  namespace: string,
  service: string,
  scopes: Scopes,
): boolean {
  if (namespace === "") return source !== WorkloadSource.AGENT;
  return scopes.allowsService(namespace, service);
}

function notAllowed(service: string, namespace: string, scopes: Scopes): RowProblem {
  const message =
    namespace === ""
      ? `${service} may not be served: the workload has no namespace; admit or enrol it with one, or set one in its Containers document`
      : `${service} may not be served from namespace ${namespace}; allowed: ${scopes.describeServices(namespace)}`;
  return create(RowProblemSchema, { code: "service_not_allowed", service, message, refused: true });
}

function refusedRow(service: string, error: EndpointError): RowProblem {
  return create(RowProblemSchema, {
    code: error.code,
    service,
    annotation: error.subject.includes(".") ? error.subject : "",
    value: error.value,
    message: error.message,
    refused: true,
  });
}
