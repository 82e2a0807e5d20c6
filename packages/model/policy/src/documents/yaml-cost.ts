import { DEPTH_MESSAGE } from "@ringwall/text-formats";
import { CST, Lexer } from "yaml";
import type { Finding } from "../finding.ts";
import { LIMITS } from "../limits.ts";

/** Lexemes that are not counted. `scalar` only announces the value that follows it. */
const FREE_TOKENS: ReadonlySet<string | null> = new Set(["space", "scalar"]);

/**
 * Checks, in constant memory, that a document is not too costly to parse. This applies to new
 * documents only: a stored document may exceed this limit, and must still open.
 */
export function documentCostFinding(text: string, file: string): Finding | undefined {
  // Every token takes a character, and `readDocument` refuses an oversized text without parsing it.
  if (text.length <= LIMITS.documentTokens || text.length > LIMITS.documentBytes) return undefined;
  let tokens = 0;
  let depth = 0;
  for (const lexeme of new Lexer().lex(text)) {
    const type = CST.tokenType(lexeme);
    if (type === "flow-seq-start" || type === "flow-map-start") depth += 1;
    if (type === "flow-seq-end" || type === "flow-map-end") depth -= 1;
    if (depth > LIMITS.documentDepth) {
      return { file, line: 1, path: "", rule: "document-depth", message: DEPTH_MESSAGE };
    }
    if (!FREE_TOKENS.has(type)) tokens += 1;
    if (tokens > LIMITS.documentTokens) {
      const message = `the document has more than ${LIMITS.documentTokens} YAML tokens; split it`;
      return { file, line: 1, path: "", rule: "document-size", message };
    }
  }
  return undefined;
}
