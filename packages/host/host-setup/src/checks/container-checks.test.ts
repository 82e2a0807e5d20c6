import { mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { containerChecks } from "./container-checks.ts";

function check(engines: string[], list?: string, ageSeconds = 0): string {
  const folder = mkdtempSync(join(tmpdir(), "container-checks-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "containers.json");
  if (list !== undefined) {
    writeFileSync(path, list);
    utimesSync(path, 0, Date.now() / 1_000 - ageSeconds);
  }
  const checks = containerChecks({ RINGWALL_CONTAINER_LIST: path }, engines);
  return checks.map(({ verdict, found, todo }) => `${verdict}: ${found}; ${todo}`).join("\n");
}

test("says nothing on a host without an engine or a list", () => {
  expect(check([])).toBe("");
});

test("warns of an engine that nothing follows", () => {
  expect(check(["Docker"])).toMatch(
    /^warn: nothing follows Docker.*enable --now ringwall-containers/,
  );
  expect(check(["Docker", "Podman"], "{}")).toMatch(/^warn: Podman.*podman\.socket/);
});

test("passes only a list that is readable, recent and without a problem", () => {
  const list = '{"containers":[{"title":"web"}]}';
  expect(check(["Docker"], list)).toMatch(/^ok: 1 running container: web/);
  expect(check(["Docker"], list, 300)).toMatch(/^fail: the follower last wrote it 3\d\d s ago/);
  expect(check([], '{"problem":"stopped"}')).toMatch(/^fail: may be out of date: stopped/);
  expect(check([], "{")).toMatch(/^fail: .* cannot be read/);
});
