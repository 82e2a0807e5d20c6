import { create } from "@bufbuild/protobuf";
import { ApiFailure } from "@ringwall/bus";
import { type Finding, LIMITS } from "@ringwall/policy";
import { type ConfigLog, type FileEntry, layerName } from "@ringwall/streams";
import {
  type CommitRequest,
  type CommitResponse,
  CommitResponseSchema,
  type Inputs,
  isWorkloadId,
  toHex,
} from "@ringwall/wire";
import { storedFindings } from "./findings.ts";
import { commitSummary } from "./summaries.ts";

/** Maximum length of the author and of the message, in UTF-8 bytes. */
export const AUTHOR_BYTES = 256;
export const MESSAGE_BYTES = 16 * 1024;
/** Maximum length of the revision: a Git SHA-256 commit id plus a suffix. */
export const REVISION_BYTES = 80;

/** A rejection includes warnings only if it has fewer errors than this. */
const FINDINGS_BESIDE_WARNINGS = 100;

/**
 * Validates the fields that do not depend on the tree. Throws ApiFailure `invalid` or `too_large`.
 */
export function checkRequest(request: CommitRequest): void {
  const limits = [
    ["author", request.author, AUTHOR_BYTES],
    ["message", request.message, MESSAGE_BYTES],
    ["revision", request.revision, REVISION_BYTES],
    ["Git root", request.gitRoot, REVISION_BYTES],
    ["override reason", request.override, MESSAGE_BYTES],
  ] as const;
  for (const [name, text, allowed] of limits) {
    const bytes = Buffer.byteLength(text);
    if (bytes > allowed) {
      throw new ApiFailure("too_large", `the ${name} has ${bytes} bytes, the limit is ${allowed}`);
    }
  }
  const stranger = request.weakens.find((id) => !isWorkloadId(id));
  if (stranger !== undefined) {
    const id = JSON.stringify(stranger.slice(0, 80));
    throw new ApiFailure("invalid", `the commit weakens ${id}, which is not a valid workload id`);
  }
  const bytes = request.weakens.reduce((sum, id) => sum + id.length + 2, 0);
  if (bytes > LIMITS.weakensBytes) {
    const message = `the ids of weakened workloads have ${bytes} bytes, the limit is ${LIMITS.weakensBytes}; weaken the rest in another commit`;
    throw new ApiFailure("too_large", message);
  }
  const { ledgerSha256, changesBlob, expectedParent, confirms, rejects, restores } = request;
  for (const digest of [ledgerSha256, changesBlob, expectedParent, confirms, rejects, restores]) {
    if (digest.length !== 0 && digest.length !== 32) {
      throw new ApiFailure("invalid", `a digest has ${digest.length} bytes, SHA-256 has 32`);
    }
  }
}

/** Formats a file as `<layer>/<path>` for messages. */
export function fileName(file: FileEntry): string {
  return `${layerName(file)}/${file.path}`;
}

/** Builds the response for a commit that was stored, or would be in a dry run. */
export function accepted(
  inputs: Inputs | undefined,
  unchanged: boolean,
  warnings: readonly Finding[],
  confirmByUnixMs = 0n,
): CommitResponse {
  const value = { unchanged, confirmByUnixMs, inputs };
  return create(CommitResponseSchema, {
    result: { case: "accepted", value },
    warnings: storedFindings(warnings),
  });
}

/**
 * Builds the response for a commit whose expected parent is not the head. Throws ApiFailure
 * `conflict` if CONFIG has no head to report.
 */
export function conflict(log: ConfigLog, request: CommitRequest): CommitResponse {
  if (log.head === undefined) {
    const parent = toHex(request.expectedParent);
    const message = `the commit expects parent ${parent}, CONFIG has no commit; read the tree again`;
    throw new ApiFailure("conflict", message);
  }
  return create(CommitResponseSchema, {
    result: { case: "conflict", value: { head: commitSummary(log, log.head) } },
  });
}

/** Builds the response for a commit whose resulting tree is rejected. */
export function rejected(findings: readonly Finding[]): CommitResponse {
  const refusing = findings.filter((finding) => finding.warning !== true);
  const warnings = findings.filter((finding) => finding.warning === true);
  return create(CommitResponseSchema, {
    result: { case: "rejected", value: { findings: storedFindings(refusing) } },
    warnings: refusing.length < FINDINGS_BESIDE_WARNINGS ? storedFindings(warnings) : [],
  });
}

/** Throws ApiFailure unless a commit of the keeper's own was stored, or was no longer needed. */
export function requireStored({ result }: CommitResponse): void {
  if (result.case === "accepted") return;
  if (result.case !== "rejected") {
    throw new ApiFailure("unavailable", "another commit was made first; try again");
  }
  const [first] = result.value.findings;
  const finding = `${first?.file ?? ""} ${first?.message ?? ""}`;
  throw new ApiFailure("refused", `the resulting tree does not pass validation: ${finding}`);
}
