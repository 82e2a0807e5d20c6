import { rm } from "node:fs/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { commitId } from "@ringwall/streams";
import { ConfigCommitSchema, ConfigRecordSchema, toHex } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

it.each(["suspends", "keepsDeadline"])("0.3.2 reads past a commit that sets %s", async (field) => {
  const root = await unpackRelease("e813421");
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const { ConfigLog } = loadReleased(root, "streams/src/index.ts");
  const first = create(ConfigCommitSchema, { environment: "prod", confirmWithinMs: 60_000n });
  first.id = commitId(first);
  const fields = { parent: first.id, override: "tests fail", [field]: first.id };
  const second = create(ConfigCommitSchema, fields);
  second.id = commitId(second);

  const log = new ConfigLog("commits");
  for (const [index, value] of [first, second].entries()) {
    const record = create(ConfigRecordSchema, { record: { case: "commit", value } });
    log.fold({ sequence: index + 1, timeUnixMs: 0, payload: toBinary(ConfigRecordSchema, record) });
  }
  expect(log.problem).toBeUndefined();
  expect(log.head.id).toBe(toHex(second.id));
});
