import { slice, type Task } from "@ringwall/actor";
import { groupFlows, type Span } from "@ringwall/analysis";
import { ApiFailure, type Operations } from "@ringwall/bus";
import type { WorkloadFilter } from "@ringwall/wire";
import type { FlowContext } from "../context.ts";
import { evidenceOf } from "./evidence.ts";
import { judgeDraft } from "./judge-draft.ts";
import { listFlows, wantedFlows } from "./list-flows.ts";
import type { QueryDeps } from "./query-deps.ts";
import { type Selected, selectWorkloads } from "./selection.ts";

const DAY_MS = 86_400_000;
const MOST_GROUPS = 2_000;
const MOST_KEYS = 8;

/** Registers the `flow.*` operations. */
export function addFlowOperations(operations: Operations, parts: QueryDeps): void {
  operations.add("flow.list", function* ({ filter, sinceUnixMs, onlyNotAllowed, after }) {
    const selected = yield* select(parts, filter);
    const span = spanSince(parts.context, sinceUnixMs);
    return yield* listFlows(parts, { selected, span, onlyNotAllowed, after });
  });
  operations.add("flow.groups", function* (request) {
    const { filter, callers, sinceUnixMs, onlyNotAllowed, keys } = request;
    if (keys.length === 0 || keys.length > MOST_KEYS) {
      throw new ApiFailure("invalid", `got ${keys.length} label keys; expected 1 to ${MOST_KEYS}`);
    }
    const selected = yield* select(parts, filter);
    const span = spanSince(parts.context, sinceUnixMs);
    const { log, hosts } = parts;
    const calling = callers && new Set((yield* select(parts, callers)).map(({ id }) => id));
    const isWanted = wantedFlows(onlyNotAllowed);
    const groups = groupFlows(
      log.table,
      selected,
      span,
      keys,
      (flow) => isWanted(flow) && calling?.has(flow.source.party.workload) !== false,
    );
    yield* slice();
    const evidence = evidenceOf(log, hosts, span);
    return {
      groups: groups.slice(0, MOST_GROUPS).map((group) => ({
        caller: [...group.caller],
        callee: [...group.callee],
        protocol: group.protocol,
        port: group.port,
        lastUnixS: BigInt(group.lastS),
        connections: BigInt(group.connections),
        notAllowed: BigInt(group.notAllowed),
      })),
      more: groups.length > MOST_GROUPS,
      missing: selected.filter(({ id }) => evidence(id).length > 0).length,
    };
  });
  operations.add("flow.check", (request) => judgeDraft(parts, request));
}

function* select(
  { drafts, estate }: QueryDeps,
  filter: WorkloadFilter | undefined,
): Task<readonly Selected[]> {
  const configuration = yield* drafts.head();
  return selectWorkloads(configuration, estate.members(drafts.log), filter);
}

function spanSince({ moment }: FlowContext, sinceUnixMs: bigint): Span {
  const { wallMs } = moment();
  const sinceMs = sinceUnixMs === 0n ? wallMs - DAY_MS : Number(sinceUnixMs);
  return { sinceS: Math.floor(sinceMs / 1_000), untilS: Math.floor(wallMs / 1_000) };
}
