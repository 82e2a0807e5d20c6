// Checks that the version reaches no selector, claim template or other immutable field.
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { CHART, renderChart, renderChartIn } from "../../../../scripts/kubernetes/helm.ts";
import { VERSION } from "../../../../scripts/versions.ts";

/** A Job's pod is immutable, so a Job with a new image needs a new name. */
const EXPECTED_CHANGES = [/\bimage\W+ringwall:/, /^ {2}name: setup-/, /^ {2}name: uninstall-/];

const earlier = mkdtempSync(join(tmpdir(), "ringwall-chart-"));

beforeAll(() => {
  cpSync(CHART, earlier, { recursive: true });
  const file = join(earlier, "Chart.yaml");
  writeFileSync(file, readFileSync(file, "utf8").replaceAll(VERSION, "0.1.0"));
});

it.each(["small", "ha"])(
  "a new version changes only images and the names of Jobs in the profile %s",
  { tags: "core" },
  (profile) => {
    const options = ["--set", `profile=${profile},setup.enabled=true`];
    const before = new Set(renderChartIn(earlier, options).split("\n"));
    const changed = renderChart(...options)
      .split("\n")
      .filter((line) => !before.has(line));
    const unexpected = changed.filter((line) => !EXPECTED_CHANGES.some((each) => each.test(line)));
    const missing = EXPECTED_CHANGES.filter((each) => !changed.some((line) => each.test(line)));
    expect({ unexpected, missing }).toEqual({ unexpected: [], missing: [] });
  },
);
