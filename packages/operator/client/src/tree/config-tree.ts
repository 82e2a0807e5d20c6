import { OperatorError } from "@ringwall/basics";
import type {
  CommitSummary,
  DocumentOwner,
  GetTreeResponse,
  RepoApply,
  WaitingCommit,
} from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";
import { type LiveFile, liveFile } from "./live-file.ts";

/** The live tree at one commit. Lists the files without their contents. */
export interface ConfigTree {
  /** Undefined while CONFIG has no commit. */
  readonly commit: CommitSummary | undefined;
  /** Environment that the control plane serves. */
  readonly environment: string;
  readonly files: readonly LiveFile[];
  /** SHA-256 of the ledger; empty when there is none. */
  readonly ledgerSha256: Uint8Array;
  /** The newest commit, if it will be rolled back unless it is confirmed. */
  readonly waiting?: WaitingCommit | undefined;
  /** Undefined if the flow guard is off. */
  readonly guard?: GuardSetting | undefined;
}

/** The setting of the version-keeper's flow guard. */
export interface GuardSetting {
  readonly windowMs: number;
  /** True if missing flow data refuses a commit too. */
  readonly isStrict: boolean;
}

/** Returns each declared repo's last apply up to a commit. */
export async function listLastApplies(
  operator: Operator,
  commitId: Uint8Array,
): Promise<readonly RepoApply[]> {
  const request = { commitId, limit: 1, withApplies: true };
  return unwrapResponse("config.tree", await operator.call("config.tree", request)).applies;
}

const PAGES_LIMIT = 1_000;

/** Returns the owners that ledgers do not record, as of a commit. */
export async function listWrittenOwners(
  operator: Operator,
  commitId: Uint8Array,
  withDeleted: boolean,
): Promise<DocumentOwner[]> {
  const found: DocumentOwner[] = [];
  for (let page = 0; page < PAGES_LIMIT; page += 1) {
    const request = {
      commitId,
      limit: 1,
      owners: { after: found.at(-1)?.path ?? "", withDeleted },
    };
    const answer = unwrapResponse("config.tree", await operator.call("config.tree", request));
    found.push(...answer.owners);
    if (!answer.moreOwners) return found;
  }
  throw new OperatorError("transport", `the list of owners exceeds ${PAGES_LIMIT} pages`);
}

const HEAD = new Uint8Array();

/** Lists the files at a commit (default: the head). All pages are pinned to the same commit. */
export async function readConfigTree(
  operator: Operator,
  commit: Uint8Array = HEAD,
): Promise<ConfigTree> {
  const files: LiveFile[] = [];
  let commitId = commit;
  let after = "";
  for (let page = 0; page < PAGES_LIMIT; page += 1) {
    const answer: GetTreeResponse = unwrapResponse(
      "config.tree",
      await operator.call("config.tree", {
        commitId,
        after,
      }),
    );
    files.push(...answer.files.map(liveFile));
    const last = answer.files.at(-1);
    if (!answer.more || last === undefined) {
      const { environment, ledgerSha256, waiting, guardMs, guardIsStrict: isStrict } = answer;
      const guard = guardMs > 0n ? { windowMs: Number(guardMs), isStrict } : undefined;
      return { commit: answer.commit, environment, files, ledgerSha256, waiting, guard };
    }
    commitId = answer.commit?.inputs?.commitId ?? commitId;
    after = `${last.layer}/${last.path}`;
  }
  throw new OperatorError(
    "transport",
    `the live configuration is too large to list (over ${PAGES_LIMIT} pages)`,
  );
}
