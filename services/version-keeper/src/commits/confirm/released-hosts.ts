import { ApiFailure } from "@ringwall/bus";
import { type Configuration, effectiveWorkloads, LIMITS, modeChange } from "@ringwall/policy";
import { type CommitEntry, isLaterCommit } from "@ringwall/streams";
import type { RegisteredWorkload } from "../../fleet.ts";
import { abbreviate } from "../abbreviate.ts";

/**
 * Returns the hosts that rolling back `commit` takes out of enforced mode: the restored inventory
 * does not enforce them, and no earlier commit had. The list is truncated to what fits in one
 * commit. `all` must have the hosts of `fleet`.
 */
export function releasedHosts(
  present: Configuration,
  restored: Configuration,
  fleet: readonly RegisteredWorkload[],
  { generation, sequence }: CommitEntry,
  all = fleet,
): readonly string[] {
  const commit = { generation, configSequence: BigInt(sequence) };
  const wasEnforced = ({ enforced, enforcedAt }: RegisteredWorkload) =>
    enforced && isLaterCommit(commit, enforcedAt);
  const ids = changedModes(present, restored, fleet, wasEnforced, all);
  let bytes = 0;
  return ids.filter((id) => {
    bytes += id.length + 2;
    return bytes <= LIMITS.weakensBytes;
  });
}

/**
 * Rejects a commit whose mode changes a rollback could not undo. That is the case if it weakens
 * enforced hosts that no inventory unit declares as enforced, or enforces more hosts than one
 * commit can release. Throws ApiFailure.
 */
export function checkRestorable(
  before: Configuration,
  after: Configuration,
  fleet: readonly RegisteredWorkload[],
  weakens: readonly string[],
): void {
  const named = new Set(weakens);
  const lost = effectiveWorkloads(
    before,
    fleet.filter(({ id }) => named.has(id)),
    fleet,
  )
    .filter(({ declaredMode }) => declaredMode !== "enforced")
    .filter(({ workload }) => workload.enforced)
    .map(({ workload }) => workload.id);
  if (lost.length > 0) {
    const message = `no inventory file declares that ${abbreviate(lost)} must be enforced, so a rollback would not enforce them again; declare their mode first, or omit --confirm-within`;
    throw new ApiFailure("refused", message);
  }
  const ids = changedModes(after, before, fleet, ({ enforced }) => enforced);
  const bytes = ids.reduce((sum, id) => sum + id.length + 2, 0);
  if (bytes > LIMITS.weakensBytes) {
    const message = `rolling back this commit would stop enforcing ${ids.length} hosts, whose ids have ${bytes} bytes; the limit per commit is ${LIMITS.weakensBytes}; enforce fewer at once`;
    throw new ApiFailure("too_large", message);
  }
}

function changedModes(
  from: Configuration,
  to: Configuration,
  fleet: readonly RegisteredWorkload[],
  stays: (member: RegisteredWorkload) => boolean,
  all = fleet,
): string[] {
  const { weakened, kept } = modeChange(from, to, fleet, all);
  const changed = new Set([...weakened, ...kept]);
  return fleet.filter((each) => changed.has(each.id) && !stays(each)).map(({ id }) => id);
}
