import { spawnSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import root from "../../../package.json" with { type: "json" };
import cli from "../../../packages/operator/cli/package.json" with { type: "json" };
import { PACKAGE_FOLDERS } from "../../../scripts/workspace.ts";

const ROOT = join(import.meta.dirname, "../../..");
const OLDEST = cli.engines.node.replace(">=", "");

const TOO_NEW = [
  "Promise.withResolvers();",
  "Promise.try(() => 1);",
  "Map.groupBy([1], String);",
  "Object.groupBy([1], String);",
  "Array.fromAsync([1]);",
  "new Set().union(new Set());",
  "[1].values().toArray();",
  "RegExp.escape('a');",
  "new ArrayBuffer(1).transfer(0);",
  "process.execve('/bin/true');",
  "import.meta.main;",
  "(await import('node:fs')).globSync('*');",
  "(await import('node:zlib')).zstdCompressSync('a');",
  "await import('node:sqlite');",
];

test("the workspace and its Node types name the same oldest Node as the CLI", {
  tags: "core",
}, () => {
  expect(root.engines).toEqual(cli.engines);
  expect(root.devDependencies["@types/node"].replace(/\.\d+$/, "")).toBe(OLDEST);
});

test("the type check of the shipped sources rejects APIs that the oldest Node lacks", () => {
  mkdirSync(join(ROOT, "node_modules/.cache"), { recursive: true });
  const folder = mkdtempSync(join(ROOT, "node_modules/.cache/oldest-node-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const lines = [...TOO_NEW, "[1].toSorted();", "export {};"];
  writeFileSync(join(folder, "probe.mts"), lines.join("\n"));
  // The probe joins the real sources, because a dependency's types could bring in a newer `lib`.
  const config = { extends: join(ROOT, "tsconfig.json"), files: ["probe.mts"] };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  const tsc = join(ROOT, "node_modules/.bin/tsc");
  const { stdout } = spawnSync(tsc, ["-p", folder, "--pretty", "false"], { encoding: "utf8" });
  const rejected = [...stdout.matchAll(/probe\.mts\((\d+),/g)].map(
    ([, at]) => lines[Number(at) - 1],
  );
  expect([...new Set(rejected)]).toEqual(TOO_NEW);
});

// TypeScript declares these globals together with `using`, so the type check can't reject them.
test("shipped sources do not use the disposal classes that Node 20 lacks", { tags: "core" }, () => {
  const sources = globSync(`${PACKAGE_FOLDERS}/src/**/*.ts`, { cwd: ROOT }).filter(
    (file) => !/\.test\.ts$|\/(testing|testkit|test-server)\//.test(file),
  );
  expect(sources).toContain("services/agent/src/main.ts");
  const offenders = sources.filter((file) =>
    /DisposableStack|SuppressedError/.test(readFileSync(join(ROOT, file), "utf8")),
  );
  expect(offenders).toEqual([]);
});
