import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../support/plane/paths.ts";

const OTHERS = [
  "packages/wire",
  "packages/base/basics",
  "packages/model/policy",
  "packages/operator/cli",
  "packages/testing/testkit",
  "services/renderer",
];

/** Returns the problems of a workspace in which the package at `folder` imports another. */
function check(folder, imported, { file = "a.ts", section = "dependencies", scripts } = {}) {
  const root = mkdtempSync(join(tmpdir(), "imports-"));
  const add = (path, manifest) => {
    mkdirSync(join(root, path, "src"), { recursive: true });
    const isLibrary = /^packages\/[^/]+$/.test(path);
    const usual = {
      name: `@ringwall/${basename(path)}`,
      scripts: isLibrary ? { prepack: "" } : {},
    };
    writeFileSync(join(root, path, "package.json"), JSON.stringify({ ...usual, ...manifest }));
  };
  for (const other of OTHERS) add(other);
  add(folder, { [section]: { [`@ringwall/${imported}`]: "*" }, ...(scripts && { scripts }) });
  writeFileSync(join(root, folder, "src", file), `import "@ringwall/${imported}";\n`);
  const script = join(ROOT, "scripts/check-imports.ts");
  const { status, stdout } = spawnSync(process.execPath, [script, root], { encoding: "utf8" });
  const problems = stdout.trim().split("\n").slice(0, -1).join("\n");
  expect(status).toBe(problems === "" ? 0 : 1);
  return problems;
}

it("a package's folder decides what it may import", () => {
  expect(check("packages/operator/new", "policy")).toBe("");
  expect(check("packages/host/new", "policy")).toContain("host may not import packages/model/");
  expect(check("packages/new", "basics")).toContain("published may not import packages/base/");
  expect(check("services/new", "renderer")).toContain("services may not import services/");
});

it("shipped code imports no test double, and no mere devDependency", () => {
  const forTests = { section: "devDependencies" };
  expect(check("packages/host/new", "testkit", { ...forTests, file: "a.test.ts" })).toBe("");
  expect(check("packages/host/new", "testkit")).toContain("may not import packages/testing/");
  expect(check("packages/host/new", "wire", forTests)).toContain("is no dependency");
});

it("a package outside the known groups is refused", () => {
  expect(check("packages/misc/new", "wire")).toContain('has no group "misc"');
  expect(check("packages/new", "wire", { scripts: {} })).toContain("all others in a group");
});
