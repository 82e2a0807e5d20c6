import { create } from "@bufbuild/protobuf";
import { ConfigCommitSchema, fromHex } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { configWith, takeAcceptance, takeConfigRecord } from "../testing/index.ts";
import { commitId } from "./commit-codec.ts";
import { ConfigLog } from "./config-log.ts";

describe("ConfigLog", () => {
  it("skips a commit whose parent is not the head and continues after it", () => {
    const config = configWith(2);
    const head = config.head?.id;
    const stray = create(ConfigCommitSchema, { author: "b" });
    stray.id = commitId(stray);
    takeConfigRecord(config, 3, { case: "commit", value: stray });
    expect(config.problem).toBeUndefined();
    expect(config.head?.id).toBe(head);
    expect(config.lastSequence).toBe(3);
    takeAcceptance(config, 4, { generation: 2_000n });
    expect(config.generation).toBe(2_000n);
  });

  it("recognizes an overruled commit regardless of its generation", () => {
    const config = configWith(1);
    const lost = { configSequence: 28n, commitId: new Uint8Array(32).fill(28) };
    expect(config.has(lost)).toBe(false);
    const overruled = {
      $typeName: "ringwall.v1.OverruledCommit",
      generation: 5n,
      ...lost,
    } as const;
    takeAcceptance(config, 2, { generation: 9_000n, overruled: [overruled] });
    expect(config.has(lost)).toBe(true);
    expect(config.generation).toBe(9_000n);
  });

  it("stops at a damaged record", () => {
    const config = new ConfigLog("tree");
    const damaged = create(ConfigCommitSchema, { author: "b", id: new Uint8Array(32) });
    takeConfigRecord(config, 1, { case: "commit", value: damaged });
    expect(config.problem).toMatch(/damaged/);
  });

  it("holds back later records until a commit's change list is supplied", () => {
    const config = configWith(1);
    const long = create(ConfigCommitSchema, {
      parent: fromHex(config.head?.id ?? ""),
      changesBlob: new Uint8Array(32).fill(1),
    });
    long.id = commitId(long);
    takeConfigRecord(config, 2, { case: "commit", value: long });
    takeAcceptance(config, 3, { generation: 2_000n });
    expect(config.pending).toEqual({ sequence: 2, changesBlob: "01".repeat(32) });
    expect(config.generation).toBe(1_000n);
    config.supply({ puts: [], deletes: [] });
    expect(config.pending).toBeUndefined();
    expect(config.lastSequence).toBe(3);
    expect(config.generation).toBe(2_000n);
  });
});
