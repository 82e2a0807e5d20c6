import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { lostEntries, readSnapshot } from "./surface/snapshot.ts";

it("nothing in the snapshot of the public surface has disappeared", {
  tags: "core",
  timeout: 600_000,
}, async () => {
  const main = join(import.meta.dirname, "surface/main.ts");
  const { stdout } = await promisify(execFile)(process.execPath, [main, "--print"], {
    maxBuffer: 16 * 1024 * 1024,
  });
  expect(lostEntries(readSnapshot(), stdout.split("\n"))).toEqual([]);
});

it("a removed entry is reported and an added one is not", () => {
  const snapshot = ["command ringwall get", "flag ringwall --json"];
  const current = ["command ringwall get", "command ringwall new"];
  expect(lostEntries(snapshot, current)).toEqual(["flag ringwall --json"]);
});

it("the snapshot has entries of every kind", () => {
  const kinds = new Set(readSnapshot().map((entry) => entry.split(" ")[0]));
  expect([...kinds].join(" ")).toBe(
    "command error-code exit-code export flag metric subject variable",
  );
});
