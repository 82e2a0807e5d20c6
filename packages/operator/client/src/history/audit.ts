import type { AuditRecord, CallRequestInit, ListAuditResponse } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";

/** The version-keeper's maximum page size. */
const PAGE = 500;

type AuditRequest = CallRequestInit<"audit.list">;

async function listAudit(operator: Operator, request: AuditRequest): Promise<ListAuditResponse> {
  return unwrapResponse("audit.list", await operator.call("audit.list", request));
}

/** Yields the matching audit records, newest first, fetching pages of `limit` records on demand. */
export async function* auditNewestFirst(
  operator: Operator,
  request: AuditRequest,
): AsyncGenerator<AuditRecord> {
  const limit = Math.min(request.limit ?? PAGE, PAGE);
  let { beforeSequence = 0n } = request;
  do {
    const answer = await listAudit(operator, { ...request, limit, beforeSequence });
    yield* answer.records;
    beforeSequence = answer.next;
  } while (beforeSequence !== 0n);
}

/**
 * Returns the `beforeSequence` that skips all records from `unixMs` on, except the first of them.
 * This is a binary search, because `audit.list` takes no upper time limit.
 */
export async function seekAudit(operator: Operator, unixMs: number): Promise<bigint> {
  const isLate = ({ records: [record] }: ListAuditResponse): boolean =>
    record !== undefined && record.timeUnixMs >= unixMs;
  const newest = await listAudit(operator, { limit: 1 });
  if (!isLate(newest) || newest.next === 0n) return 0n;
  let [early, late] = [1n, newest.next + 1n];
  while (late - early > 1n) {
    const middle = (early + late) / 2n;
    if (isLate(await listAudit(operator, { limit: 1, beforeSequence: middle }))) late = middle;
    else early = middle;
  }
  return late;
}
