import { create } from "@bufbuild/protobuf";
import { CommitRequestSchema, ConfigCommitSchema, fromHex, Layer } from "@ringwall/wire";
import { expect, it } from "vitest";
import { takeConfigRecord } from "../testing/index.ts";
import { commitId } from "./commit-codec.ts";
import { ConfigLog } from "./config-log.ts";

const GRANT = "policy/ruleset/grant.0000000a/ruleset.yaml";
const FILE = { layer: Layer.CORE, path: GRANT, sha256: new Uint8Array(32) };
const log = new ConfigLog("tree");
const COMMITS = [
  { generation: 1n, environment: "prod" },
  { endings: [{ id: "rule" }] },
  { puts: [FILE] },
  { endings: [{ id: "grant" }], deletes: [FILE] },
  { endings: [{ id: "rule" }] },
];
for (const [index, fields] of COMMITS.entries()) {
  const commit = create(ConfigCommitSchema, { parent: fromHex(log.head?.id ?? ""), ...fields });
  commit.id = commitId(commit);
  takeConfigRecord(log, index + 1, { case: "commit", value: commit });
}

it.each([
  ["on the head is current", 5, GRANT, true],
  ["from before the ends of other rules is current", 3, "other", true],
  ["from before the end of a grant that it writes is not current", 3, GRANT, false],
  ["from before another kind of commit is not current", 1, "other", false],
  ["without a parent is not current", 0, "other", false],
])("a request %s", (_title, sequence, path, expected) => {
  const expectedParent = fromHex(log.idAt(sequence) ?? "");
  const request = create(CommitRequestSchema, { expectedParent, puts: [{ ...FILE, path }] });
  expect(log.isCurrent(request)).toBe(expected);
});
