import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { names } from "@ringwall/streams";
import { afterEach, beforeEach, expect, it } from "vitest";
import { serviceContext } from "../service/service-context.ts";
import { Journal } from "./journal.ts";
import { journalFolder } from "./journal-folder.ts";

let directory: string;
let nowMs = 0;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "ringwall-journal-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

function open(revocationsDir = directory) {
  const env = { names: names(), instance: "a", environment: "prod" };
  const context = serviceContext(env, {}, () => ({
    wallMs: 0,
    monotonicMs: nowMs,
    random: () => 0,
  }));
  const format = { name: "test.jsonl", isValue: ({ n }: { n?: number }) => typeof n === "number" };
  const journal = new Journal(context, journalFolder({ options: { revocationsDir } }), format);
  journal.load();
  return journal;
}

it("keeps the last value of each key, and skips damaged lines", () => {
  const journal = open();
  for (const [key, value] of [
    ["a", { n: 1 }],
    ["b", { n: 2 }],
    ["a", { n: 3 }],
    ["b", undefined],
  ] as const) {
    journal.set(key, value);
    journal.save();
  }
  appendFileSync(join(directory, "test.jsonl"), '\n["a",{"n":"x"}]\nnull\n["a",{"n');
  journal.set("c", { n: 4 });
  journal.save();
  expect(Object.fromEntries(open().entries)).toEqual({ a: { n: 3 }, c: { n: 4 } });
});

it("stays bounded while keys come and go", () => {
  const journal = open();
  for (let n = 0; n < 5000; n += 1) {
    journal.set(`key-${n}`, { n });
    journal.trim(10);
    if (n % 100 === 99) journal.save();
  }
  expect(readFileSync(join(directory, "test.jsonl"), "utf8").split("\n").length).toBeLessThan(1100);
  expect([...open().entries.values()].map(({ n }) => n - 4990)).toEqual([
    0, 1, 2, 3, 4, 5, 6, 7, 8, 9,
  ]);
});

it("reports a directory that it cannot write, and catches up once it can", () => {
  const blocked = join(directory, "blocked");
  writeFileSync(blocked, "");
  const journal = open(blocked);
  journal.set("a", { n: 1 });
  journal.save();
  expect(journal.problem).toContain(blocked);
  rmSync(blocked);
  nowMs += 10_000;
  journal.save();
  expect(journal.problem).toBeUndefined();
  expect(open(blocked).entries.get("a")).toEqual({ n: 1 });
});
