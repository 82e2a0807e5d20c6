import { create, toBinary } from "@bufbuild/protobuf";
import type { Finding as Found } from "@ringwall/policy";
import { PART_BYTES } from "@ringwall/streams";
import { type Finding, FindingSchema } from "@ringwall/wire";

/**
 * Converts findings to protobuf. If they do not fit in one message, the list is truncated and a
 * final finding gives the total.
 */
export function storedFindings(findings: readonly Found[]): Finding[] {
  const stored: Finding[] = [];
  let bytes = 0;
  for (const finding of findings) {
    const next = create(FindingSchema, {
      file: finding.file ?? "",
      line: finding.line ?? 0,
      path: finding.path,
      rule: finding.rule,
      message: finding.message,
      warning: finding.warning ?? false,
    });
    bytes += toBinary(FindingSchema, next).length + 8;
    if (bytes > PART_BYTES) {
      const message = `${findings.length} findings, the first ${stored.length} are shown`;
      const warning = findings.every((one) => one.warning === true);
      stored.push(create(FindingSchema, { rule: "more-findings", message, warning }));
      break;
    }
    stored.push(next);
  }
  return stored;
}
