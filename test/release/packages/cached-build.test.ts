import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { buildIfChanged } from "./cached-build.ts";

const COPY = "mkdir -p dist/out; cp source dist/out";

function builtCheckout(): { sh(script: string): void; build(script?: string): boolean } {
  const root = mkdtempSync(join(tmpdir(), "ringwall-build-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (script: string) => void execFileSync("sh", ["-ec", script], { cwd: root });
  const paths = { root, out: join(root, "dist/out"), otherInputs: [join(root, "dist/tool")] };
  const build = (script = COPY) => buildIfChanged({ ...paths, run: () => sh(script) });
  sh("git init -q; echo dist >.gitignore; echo 1 >source; touch other; git add .");
  build();
  return { sh, build };
}

describe("a cached build", () => {
  it.each([
    ["echo 2 >source", true],
    ["chmod +x source", true],
    ["touch untracked", true],
    ["rm other", true],
    ["touch dist/tool", true],
    ["echo 2 >dist/out/source", true],
    ["rm -r dist/out", true],
    ["touch source; mkdir test; touch test/new", false],
  ])("after `%s` runs again: %s", { tags: "core" }, (change, runsAgain) => {
    const { sh, build } = builtCheckout();
    sh(change);
    expect([build(), build()]).toEqual([runsAgain, false]);
  });

  it("is not reused if it failed, or if a source changed while it ran", { tags: "core" }, () => {
    const { sh, build } = builtCheckout();
    sh("echo 2 >source");
    expect(() => build(`${COPY}; false`)).toThrow();
    expect(build(`echo 3 >source; ${COPY}`)).toBe(true);
    sh("echo 2 >source");
    expect(build()).toBe(true);
  });

  it("is never reused outside a Git repository", { tags: "core" }, () => {
    const { sh, build } = builtCheckout();
    sh("rm -rf .git");
    expect([build(), build()]).toEqual([true, true]);
  });
});
