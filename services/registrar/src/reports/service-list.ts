/**
 * An operator lists the services that a workload may serve. Its record keeps the other declared rows
 * apart, where no route reads them, so a change of the list needs no new report.
 */
import { create, toBinary } from "@bufbuild/protobuf";
import {
  type EndpointRow,
  type RowProblem,
  RowProblemSchema,
  SERVICE_NOT_LISTED,
  type ServiceList,
  serviceListOf,
  type WorkloadRecord,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import type { HostDirectory } from "../guests/host-directory.ts";
import { REPORT_LIMITS } from "./limits.ts";
import { isServicePattern, matchesService } from "./scopes.ts";

/** Returns the validation errors of a list. */
export function validateServiceList(list: ServiceList | undefined): string[] {
  const patterns = list?.patterns ?? [];
  const most = REPORT_LIMITS.allowedServices;
  if (patterns.length > most) return [`${patterns.length} services, at most ${most} are allowed`];
  return patterns
    .filter((pattern) => !isServicePattern(pattern))
    .map(
      (pattern) =>
        `service ${JSON.stringify(pattern.slice(0, 80))} is not allowed: write <namespace>/<service> or <namespace>/*`,
    );
}

/** Returns a list as an operator sets it now. It is newer than `former`, whatever the clocks say. */
export function stampList(list: ServiceList, wallMs: number, former?: ServiceList): ServiceList {
  const setMs = Math.max(wallMs, Number(former?.setUnixMs ?? 0n) + 1);
  return { ...list, patterns: [...new Set(list.patterns)].sort(), setUnixMs: BigInt(setMs) };
}

/** Gives a record the list unless its own is newer, so that an old token can't undo a later change. */
export function withNewerList(
  record: WorkloadRecord,
  list: ServiceList | undefined,
): WorkloadRecord {
  const own = record.allowedServices;
  const isNewer = list !== undefined && (own === undefined || list.setUnixMs > own.setUnixMs);
  return isNewer ? { ...record, allowedServices: list } : record;
}

/** Returns the record with all its declared rows, which is the form that operations work on. */
export function withDeclaredRows(record: WorkloadRecord): WorkloadRecord {
  const { rows, withheldRows, endpointProblem } = record;
  const [first] = withheldRows;
  if (first === undefined) return record;
  return {
    ...record,
    rows: [...rows, ...withheldRows].sort(byService),
    withheldRows: [],
    endpointProblem: endpointProblem === notListed(first.service) ? undefined : endpointProblem,
  };
}

/** Withholds the rows that are not in the workload's list. Returns the same object if it is current. */
export function limitServices(record: WorkloadRecord, hosts: HostDirectory): WorkloadRecord {
  const list = serviceListOf(record, hosts);
  const declared = withDeclaredRows(record);
  if (list === undefined) return declared;
  const isListed = ({ service }: EndpointRow): boolean => matchesService(list.patterns, service);
  if (record.rows.every(isListed) && !record.withheldRows.some(isListed)) return record;
  const withheldRows = declared.rows.filter((row) => !isListed(row));
  const [first] = withheldRows;
  const endpointProblem = declared.endpointProblem ?? (first && notListed(first.service));
  return { ...declared, rows: declared.rows.filter(isListed), withheldRows, endpointProblem };
}

/** Returns a problem for each service that a record withholds. */
export function withheldProblems({ withheldRows }: WorkloadRecord): RowProblem[] {
  return [...new Set(withheldRows.map(({ service }) => service))].map((service) =>
    create(RowProblemSchema, {
      code: SERVICE_NOT_LISTED,
      service,
      message: notListed(service),
      refused: true,
    }),
  );
}

/** Returns the bytes that a list adds to a record. A host must not keep one out by filling its record. */
export function serviceListBytes(record: WorkloadRecord): number {
  const { allowedServices, withheldRows } = record;
  if (allowedServices === undefined && withheldRows.length === 0) return 0;
  const endpointProblem = withheldRows.length > 0 ? record.endpointProblem : undefined;
  const added = create(WorkloadRecordSchema, { allowedServices, endpointProblem });
  return toBinary(WorkloadRecordSchema, added).length;
}

/** Records store this sentence without a code, and `withDeclaredRows` recognizes it. Do not reword it. */
function notListed(service: string): string {
  return `${service} may not be served: \`ringwall workload admit --services\` must list it`;
}

function byService(a: EndpointRow, b: EndpointRow): number {
  return Number(a.service > b.service) - Number(a.service < b.service);
}
