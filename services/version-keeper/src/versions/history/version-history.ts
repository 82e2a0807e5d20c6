import { readAt, type Task, yieldToMailbox } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { describeChanges, diff } from "@ringwall/rendered";
import { PART_BYTES, partitionOf } from "@ringwall/streams";
import { type CallResponseInit, fromHex, type ListHistoryRequest } from "@ringwall/wire";
import type { KeeperLogs } from "../../context.ts";
import type { ContentStore } from "../content/content-store.ts";
import { HISTORY_VERSIONS } from "../history-index.ts";
import { type PastVersion, pastVersion } from "./past-version.ts";

/** Estimated bytes per entry, excluding its change descriptions. */
const ENTRY_BYTES = 256;

/**
 * Handles `policy.history`: lists the versions still in the log, newest first. Each version's
 * changes are computed on demand by diffing the bodies. Throws ApiFailure and EffectFailed.
 */
export function* listHistory(
  { versions }: KeeperLogs,
  content: ContentStore,
  { workload, limit }: ListHistoryRequest,
): Task<CallResponseInit<"policy.history">> {
  const log = versions.partition(partitionOf(workload));
  if (!log.heads.has(workload)) {
    throw new ApiFailure("not_found", `workload ${workload} has no version`);
  }
  const entries = [];
  let bytes = 0;
  const most = Math.min(limit || HISTORY_VERSIONS, HISTORY_VERSIONS);
  for (const sequence of log.history.newestFirst(workload).slice(0, most)) {
    const record = yield* readAt("VERSIONS", sequence);
    const past = record === undefined ? undefined : pastVersion(record, workload);
    if (past === undefined) break;
    let { changes, note } = yield* changesOf(past, content);
    const size = changes.reduce((sum, line) => sum + Buffer.byteLength(line) + 4, 0);
    if (bytes + size <= PART_BYTES) {
      bytes += size;
    } else {
      note = `${changes.length} changes do not fit in the response; list fewer versions`;
      changes = [];
    }
    bytes += ENTRY_BYTES;
    const { epoch, fromVersion, version, digest, inputs, timeUnixMs } = past;
    entries.push({
      epoch,
      inputs,
      timeUnixMs,
      changes,
      note,
      fromVersion: BigInt(fromVersion),
      version: BigInt(version),
      digest: fromHex(digest),
    });
    yield* yieldToMailbox();
  }
  return { entries };
}

function* changesOf(
  past: PastVersion,
  content: ContentStore,
): Task<{ changes: string[]; note: string }> {
  if (past.digest === "") return { changes: [], note: "removed" };
  if (past.digest === past.fromDigest) {
    return {
      changes: [],
      note: "renumbered after a version conflict with the agent; the policy is unchanged",
    };
  }
  const after = yield* content.policy(past.digest, past.version, false);
  const before =
    past.fromDigest === ""
      ? undefined
      : yield* content.policy(past.fromDigest, past.fromVersion, false);
  if (!after.ok || before?.ok === false) return { changes: [], note: "content no longer kept" };
  const changes = diff(before?.policy, after.policy);
  return { changes: describeChanges(changes, before?.policy ?? []), note: "" };
}
