import { OperatorError } from "@ringwall/basics";
import { PARSER_RELEASE } from "@ringwall/policy";
import { toHex } from "@ringwall/wire";
import type { Operator } from "../operator.ts";
import { type LiveFile, liveFile } from "./live-file.ts";

const PAGES_LIMIT = 1_000;

/** Below this many files, parsing them takes less time than one more request. */
const FEW_FILES = 20;

/** Identifies a file's bytes at its place. */
type FileContent = Pick<LiveFile, "layer" | "path" | "sha256">;

/** Returns the text for `PolicyTree.putSerialized`, or undefined if the file must be parsed. */
export type ParsedDocuments = (file: FileContent) => string | undefined;

/**
 * Fetches the head's documents as a version-keeper has parsed them, if enough of a tree's files are
 * `wanted`. Each is valid for its digest, so a commit between two pages does no harm, and neither does a
 * page that fails. Throws only OperatorError `interrupted`.
 */
export async function readParsedDocuments(
  operator: Operator,
  wanted: number,
  total: number,
): Promise<ParsedDocuments> {
  const texts = new Map<string, string>();
  const pages = wanted < FEW_FILES + total / 10 ? 0 : PAGES_LIMIT;
  for (let page = 0, after = ""; page < pages; page += 1) {
    const answer = await operator
      .call("config.tree", { after, parsedForRelease: PARSER_RELEASE }, { once: true })
      .catch(ignoreFailure);
    if (answer === undefined || answer.parsedDocuments.length === 0) break;
    for (const [at, file] of answer.files.entries()) {
      const text = answer.parsedDocuments[at];
      if (text) texts.set(keyOf(liveFile(file)), text);
      after = `${file.layer}/${file.path}`;
    }
    if (!answer.more) break;
  }
  return (file) => texts.get(keyOf(file));
}

function keyOf({ layer, path, sha256 }: FileContent): string {
  return `${toHex(sha256)} ${layer}/${path}`;
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
}
