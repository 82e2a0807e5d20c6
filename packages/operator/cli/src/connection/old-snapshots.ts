/** Converts the snapshot files of earlier releases, so that the rest of the CLI knows one form. */
import { create } from "@bufbuild/protobuf";
import { idOf, sha256 } from "@ringwall/client";
import { Content, readLedger } from "@ringwall/declared";
import {
  type CommitSummary,
  type EstateCommit,
  EstateCommitSchema,
  type EstateFile,
  RepoApplySchema,
  type ReportedFacts,
  StatusReason,
  toHex,
  type WorkloadStatus,
  WorkloadStatusSchema,
} from "@ringwall/wire";

const NOT_ENFORCED = "not enforced:";

/** Returns a snapshot in today's form. Throws DeclaredError if it needs its ledger, and that is invalid. */
export function upgradeSnapshot(estate: EstateFile): EstateFile {
  return {
    ...estate,
    commits: withLastApply(estate),
    guestStatuses: estate.guestStatuses.map(withReason),
    hostStatuses: [...estate.hostStatuses, ...alwaysAcceptStatuses(estate)],
  };
}

/** Up to 0.8.0, a snapshot had only the always-accept ports of each host, and no host had a fallback. */
function alwaysAcceptStatuses({ alwaysAccept }: EstateFile): WorkloadStatus[] {
  return Object.entries(alwaysAccept).map(([workload, ports]) =>
    create(WorkloadStatusSchema, {
      workload,
      facts: { always_accept: ports } satisfies ReportedFacts,
    }),
  );
}

/** Before 0.7.0, a control plane had one repo, and only the head's ledger said which. */
function withLastApply({ head, ledger, commits }: EstateFile): EstateCommit[] {
  const [newest = create(EstateCommitSchema, head && { summary: head }), ...earlier] = commits;
  if (head === undefined || ledger.length === 0 || newest.applies.length > 0) return commits;
  const commit = findWriter(commits, ledger);
  const apply = create(RepoApplySchema, {
    ledgerSha256: sha256(ledger),
    ...(commit && { commit }),
  });
  return [{ ...newest, applies: [apply] }, ...earlier];
}

/** A ledger's `runId` names the parent of the commit that wrote it, or is "first" for the first commit. */
function findWriter(
  commits: readonly EstateCommit[],
  ledger: Uint8Array,
): CommitSummary | undefined {
  const { runId } = readLedger(new Content(ledger));
  const summaries = commits.flatMap(({ summary }) => summary ?? []);
  const parent = summaries.find((summary) => toHex(idOf(summary)) === runId);
  if (parent === undefined && runId !== "first") return undefined;
  const sequence = (parent?.inputs?.configSequence ?? 0n) + 1n;
  return summaries.find(({ inputs }) => inputs?.configSequence === sequence);
}

/** A gateway of 0.1.0 gave only a sentence for a guest that its host does not filter. */
function withReason(status: WorkloadStatus): WorkloadStatus {
  const { reason, detail } = status;
  if (reason !== StatusReason.UNSPECIFIED || !detail.startsWith(NOT_ENFORCED)) return status;
  const cause = detail.slice(NOT_ENFORCED.length).trim();
  return { ...status, reason: StatusReason.NOT_ENFORCED, cause };
}
