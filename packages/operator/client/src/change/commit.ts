import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { type FindingLine, OperatorError } from "@ringwall/basics";
import { QUARANTINE_LABEL } from "@ringwall/policy";
import {
  ChangeListSchema,
  type CommitAccepted,
  type CommitRequestSchema,
  type CommitSummary,
  CommitSummarySchema,
  type Finding,
  toHex,
} from "@ringwall/wire";
import { apiFailure, type Operator } from "../operator.ts";
import { authorText } from "../text/author-text.ts";
import { shortHex } from "../text/hex.ts";
import { formatIdList } from "../text/id-list.ts";
import { mapParallel, putBlob, sha256 } from "../tree/blobs.ts";
import { wireLayer } from "../tree/live-file.ts";
import type { LiveTree } from "../tree/tree.ts";
import type { Change, Put } from "./change.ts";
import { changeLimitError } from "./change-limits.ts";

/** Result of submitting a change. */
export type CommitOutcome =
  | {
      readonly kind: "accepted";
      readonly commit: CommitAccepted;
      readonly warnings: readonly Finding[];
    }
  | { readonly kind: "conflict"; readonly head: CommitSummary | undefined }
  | { readonly kind: "rejected"; readonly findings: readonly Finding[] };

/** Larger change lists are uploaded as a blob, to stay below the 512 KiB message limit. */
const INLINE_LIST_BYTES = 384 * 1024;
const COMMIT_TIMEOUT_MS = 30_000;

/** Returns the puts whose contents differ from the tree's. */
export function effectivePuts(tree: LiveTree, puts: readonly Put[]): Put[] {
  const held = new Map(
    tree.files.map((file) => [`${file.layer}/${file.path}`, toHex(file.sha256)]),
  );
  return puts.filter((put) => held.get(`${put.layer}/${put.path}`) !== toHex(sha256(put.bytes)));
}

/** Maximum weakened hosts per commit: the list may take 256 KiB, and an id up to 64 bytes. */
const WEAKENED_PER_COMMIT = 3_900;

/**
 * Uploads the change's blobs and commits it, without the client's checks. The commit names the hosts
 * that it takes out of enforced mode (weakens). Any beyond `WEAKENED_PER_COMMIT` follow in additional commits.
 */
export async function submit(
  operator: Operator,
  change: Change,
  weakened: readonly string[] = [],
): Promise<CommitOutcome> {
  await checkLaterCommits(operator, change, weakened);
  let outcome = await append(operator, change, weakened.slice(0, WEAKENED_PER_COMMIT));
  for (let at = WEAKENED_PER_COMMIT; at < weakened.length && !change.dryRun;) {
    if (outcome.kind !== "accepted") return outcome;
    const { inputs } = outcome.commit;
    const head = create(CommitSummarySchema, inputs === undefined ? {} : { inputs });
    const { ledger: _, confirmWithinMs: __, ...others } = change;
    const rest = { ...others, base: { ...change.base, head }, repo: "", formerRepo: "" };
    const next = weakened.slice(at, at + WEAKENED_PER_COMMIT);
    outcome = await append(operator, { ...rest, puts: [], removals: [] }, next);
    at += WEAKENED_PER_COMMIT;
  }
  return outcome;
}

/** Dry-runs the additional commits, so that a refusal comes before anything is written. */
async function checkLaterCommits(
  operator: Operator,
  change: Change,
  weakened: readonly string[],
): Promise<void> {
  const { base, message, environment } = change;
  const empty = { base, message, environment, puts: [], removals: [], dryRun: true };
  for (let at = WEAKENED_PER_COMMIT; at < weakened.length; at += WEAKENED_PER_COMMIT) {
    await append(operator, empty, weakened.slice(at, at + WEAKENED_PER_COMMIT));
  }
}

/** Uploads a change's blobs and builds its CommitRequest, without sending the request. */
export async function prepareCommitRequest(
  operator: Operator,
  change: Change,
  weakens: readonly string[],
): Promise<MessageInitShape<typeof CommitRequestSchema>> {
  const tooLarge = changeLimitError(change);
  if (tooLarge !== undefined) throw tooLarge;
  const list = create(ChangeListSchema, {
    puts: change.puts.map((put) => ({
      layer: wireLayer(put.layer),
      path: put.path,
      sha256: sha256(put.bytes),
      size: BigInt(put.bytes.length),
    })),
    deletes: change.removals.map(({ layer, path }) => ({ layer: wireLayer(layer), path })),
  });
  await mapParallel(change.puts, (put) => putBlob(operator, put.bytes));
  if (change.ledger !== undefined) await putBlob(operator, change.ledger);
  const packed = toBinary(ChangeListSchema, list);
  const inline = packed.length <= INLINE_LIST_BYTES;
  if (!inline) await putBlob(operator, packed);
  return {
    expectedParent: change.base.head?.inputs?.commitId ?? new Uint8Array(),
    author: change.claimedAuthor ?? "",
    message: change.message,
    environment: change.environment,
    dryRun: change.dryRun,
    weakens: [...weakens],
    revision: change.revision ?? "",
    repo: change.repo ?? "",
    formerRepo: change.formerRepo ?? "",
    gitRoot: change.gitRoot ?? "",
    appliesFiles: change.appliesFiles === true,
    overwritesEdits: change.overwritesEdits === true,
    restores: change.restores ?? new Uint8Array(),
    confirmWithinMs: BigInt(change.confirmWithinMs ?? 0),
    confirms: change.confirms ?? new Uint8Array(),
    rejects: change.rejects ?? new Uint8Array(),
    override: change.override ?? "",
    keepQuarantines: change.editsQuarantines !== true,
    ...(change.ledger === undefined ? {} : { ledgerSha256: sha256(change.ledger) }),
    ...(inline ? { puts: list.puts, deletes: list.deletes } : { changesBlob: sha256(packed) }),
  };
}

async function append(
  operator: Operator,
  change: Change,
  weakens: readonly string[],
): Promise<CommitOutcome> {
  const { result, warnings, quarantines, unenforced } = await operator.call(
    "config.commit",
    await prepareCommitRequest(operator, change, weakens),
    { timeoutMs: COMMIT_TIMEOUT_MS },
  );
  switch (result.case) {
    case "accepted":
      return { kind: "accepted", commit: result.value, warnings };
    case "conflict":
      return { kind: "conflict", head: result.value.head };
    case "rejected":
      return { kind: "rejected", findings: result.value.findings };
    case "error":
      if (quarantines.length > 0) throw quarantineError(quarantines);
      throw apiFailure("config.commit", result.value, unenforced.length > 0 ? { unenforced } : {});
    case undefined:
      throw new OperatorError(
        "transport",
        "the control plane answered the commit with an unknown result",
        {
          hint: "the CLI and the services may differ in version: see `ringwall doctor`",
        },
      );
  }
}

function quarantineError(quarantines: readonly string[]): OperatorError {
  return new OperatorError(
    "refused",
    `this would lift or change the quarantine of ${formatIdList(quarantines)}; nothing was written`,
    {
      lines: [
        "To keep it, use `ringwall apply --repo`, or leave the host out of",
        `your selector with '${QUARANTINE_LABEL}!=*'.`,
      ],
      hint: `to lift it: ringwall quarantine ${quarantines[0]} --release`,
      data: { quarantines },
    },
  );
}

/** Builds the error for a commit conflict, with the author, time and message of the new head. */
export function conflictError(head: CommitSummary | undefined): OperatorError {
  const hint = "nothing was written; check `ringwall history`, then run the command again";
  if (head === undefined) {
    return new OperatorError("refused", "another commit was applied first", { hint });
  }
  const when = new Date(Number(head.timeUnixMs)).toISOString();
  const id = shortHex(head.inputs?.commitId ?? new Uint8Array());
  return new OperatorError(
    "refused",
    `another commit was applied first: ${authorText(head)} at ${when}, commit ${id} "${head.message}" ` +
      `(${head.puts} put, ${head.deletes} deleted)`,
    {
      hint,
      data: {
        conflict: {
          author: head.author,
          claimedAuthor: head.claimedAuthor,
          message: head.message,
          time: when,
          commit: toHex(head.inputs?.commitId ?? new Uint8Array()),
          puts: head.puts,
          deletes: head.deletes,
        },
      },
    },
  );
}

/** Converts the control plane's findings for display. `locate` maps live paths to local files. */
export function wireFindings(
  findings: readonly (Pick<FindingLine, "path" | "rule" | "message"> & Partial<FindingLine>)[],
  locate: (file: string) => { readonly file: string; readonly lineOffset: number } | undefined,
): FindingLine[] {
  return findings.map(({ file = "", line = 0, path, rule, message, warning = false }) => {
    const local = locate(file);
    return {
      file: local?.file ?? file,
      line: line === 0 ? 0 : line + (local?.lineOffset ?? 0),
      path,
      rule,
      message,
      warning,
    };
  });
}
