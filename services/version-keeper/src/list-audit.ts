import { parallel, readAt, streamState, type Task } from "@ringwall/actor";
import { readAuditRecord } from "@ringwall/streams";
import type { AuditRecord, CallRequest, CallResponseInit } from "@ringwall/wire";
import type { KeeperContext } from "./context.ts";

const DEFAULT_RECORDS = 50;
const MAX_RECORDS = 500;
/** Maximum records scanned per request. A filtered query continues on the next page. */
const MAX_SCANNED = 2_000;
const READ_CONCURRENCY = 64;

type Request = CallRequest<"audit.list">;
type Response = CallResponseInit<"audit.list">;

/** Handles `audit.list`: reads AUDIT newest first. */
export function* listAudit(context: KeeperContext, request: Request): Task<Response> {
  const { firstSequence, lastSequence } = yield* streamState("AUDIT");
  const wanted = Math.min(request.limit || DEFAULT_RECORDS, MAX_RECORDS);
  const before = Number(request.beforeSequence);
  let next = before === 0 ? lastSequence + 1 : Math.min(before, lastSequence + 1);
  const end = Math.max(firstSequence, next - MAX_SCANNED);
  const records: AuditRecord[] = [];
  while (next > end) {
    const some = Array.from(
      { length: Math.min(READ_CONCURRENCY, next - end) },
      (_, index) => next - 1 - index,
    );
    const found = yield* parallel(context.tasks, some, READ_CONCURRENCY, (sequence) =>
      readAt("AUDIT", sequence),
    );
    for (const stored of found) {
      next -= 1;
      const record = stored === undefined ? undefined : readAuditRecord(stored);
      if (record === undefined) continue;
      if (record.timeUnixMs < request.sinceUnixMs) return { records };
      if (matchesFilter(record, request)) records.push(record);
      if (records.length === wanted) return answer(records, next, firstSequence);
    }
  }
  return answer(records, next, firstSequence);
}

function answer(records: AuditRecord[], next: number, first: number): Response {
  return { records, next: next > first ? BigInt(next) : 0n };
}

function matchesFilter({ who, verb }: AuditRecord, request: Request): boolean {
  return (request.who === "" || request.who === who) && verb.startsWith(request.verb);
}
