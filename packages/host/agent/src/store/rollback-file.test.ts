import { mkdtemp, rm, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bodyDigest } from "@ringwall/rendered";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { PolicyRecord } from "../record.ts";
import { policy } from "../session/testing/session-bench.ts";
import { FileStore } from "./file-store.ts";
import { decodeRollbackFile, encodeRollbackFile } from "./rollback-file.ts";

function record(version: bigint): PolicyRecord {
  const body = policy(version, `10.0.0.${version}/32`);
  return {
    workload: "web-1",
    epoch: 1n,
    digest: bodyDigest(body),
    inputs: undefined,
    policy: body,
  };
}

const ROLLBACK = { to: record(1n), from: { epoch: 1n, version: 2n }, afterMs: 600_000 };

describe("the time left of a stored rollback", () => {
  it.each([
    ["in the same boot", 5_100_000, 500_000],
    ["after a reboot", 30_000, 570_000],
    ["after the deadline", 9_000_000, 0],
  ])("follows the uptime %s", (_when, uptimeMs, afterMs) => {
    const read = decodeRollbackFile(encodeRollbackFile(ROLLBACK, 5_000_000), uptimeMs);
    expect(read).toEqual({ ok: true, rollback: { ...ROLLBACK, afterMs } });
  });
});

describe("a stored rollback", () => {
  let directory: string;
  let store: FileStore;
  const open = () => new FileStore("web-1", directory, join(directory, "spare"));

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-rollback-"));
    store = open();
    await store.save(ROLLBACK.to);
    await store.saveRollback(ROLLBACK);
  });

  afterEach(() => rm(directory, { recursive: true }));

  it("is loaded by the next process until it is cleared", async () => {
    await store.save(record(2n));
    expect((await open().load()).rollback?.to).toEqual(ROLLBACK.to);
    await store.clearRollback(false);
    expect(await open().load()).toEqual({ record: record(2n), faults: [] });
  });

  it("is ignored once the host has a later policy", async () => {
    await store.save(record(3n));
    expect((await open().load()).rollback).toBeUndefined();
  });

  it("is reported and ignored if it is damaged", async () => {
    await truncate(join(directory, "rollback"), 60);
    const { rollback, faults } = await open().load();
    expect(rollback).toBeUndefined();
    expect(faults).toEqual([expect.stringContaining("rollback is damaged")]);
  });

  it("leaves no unstored copy of the abandoned policy behind", async () => {
    await store.prepare(record(2n));
    await store.saveFallback(record(2n));
    await store.save(ROLLBACK.to);
    await store.clearRollback(true);
    expect(await open().load()).toEqual({ record: ROLLBACK.to, faults: [] });
  });
});
