import { type Task, yieldToMailbox } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { describeChanges, diff, wideSetNames } from "@ringwall/rendered";
import { PART_BYTES } from "@ringwall/streams";
import { type CallResponseInit, fromHex, type ListHistoryRequest } from "@ringwall/wire";
import type { KeeperLogs } from "../../context.ts";
import type { ContentStore } from "../content/content-store.ts";
import { HISTORY_VERSIONS } from "../history-index.ts";
import { type PastChange, readTimeline } from "./timeline.ts";

/** Estimated bytes per entry, excluding its change descriptions. */
const ENTRY_BYTES = 256;

const RENUMBERED = "renumbered after a version conflict with the agent; the policy is unchanged";

/**
 * Handles `policy.history`: lists the versions still in the log, newest first. Each version's
 * changes are computed on demand by diffing the bodies. A change of a wide set that a guest allows is
 * listed under the version that it had. Throws ApiFailure and EffectFailed.
 */
export function* listHistory(
  { versions }: KeeperLogs,
  content: ContentStore,
  { workload, limit }: ListHistoryRequest,
): Task<CallResponseInit<"policy.history">> {
  if (!versions.heads.has(workload)) {
    throw new ApiFailure("not_found", `workload ${workload} has no version`);
  }
  const entries = [];
  let bytes = 0;
  const most = Math.min(limit || HISTORY_VERSIONS, HISTORY_VERSIONS);
  for (const past of yield* readTimeline(versions, workload, most)) {
    if (entries.length === most) break;
    yield* yieldToMailbox();
    let { changes, note } = yield* changesOf(past, content);
    if (past.fromVersion === past.version && changes.length === 0 && note === "") continue;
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
  }
  return { entries };
}

function* changesOf(
  past: PastChange,
  content: ContentStore,
): Task<{ changes: string[]; note: string }> {
  if (past.digest === "") return { changes: [], note: "removed" };
  if (past.digest === past.fromDigest) {
    const own = past.wideSets ? yield* content.policy(past.digest, past.version, false) : undefined;
    if (!own?.ok || wideSetNames(own.policy).length === 0)
      return { changes: [], note: past.fromVersion === past.version ? "" : RENUMBERED };
  }
  const after = yield* content.wholePolicy(past.digest, past.wideSets, past.version, false);
  const before =
    past.fromDigest === ""
      ? undefined
      : yield* content.wholePolicy(past.fromDigest, past.fromWideSets, past.fromVersion, false);
  if (!after.ok || before?.ok === false) return { changes: [], note: "content no longer kept" };
  const changes = diff(before?.policy, after.policy);
  return { changes: describeChanges(changes, before?.policy ?? []), note: "" };
}
