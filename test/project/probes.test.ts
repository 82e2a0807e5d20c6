import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../support/plane/paths.ts";

it("no probe of the chart has the default timeout of 1 s, which a busy node exceeds", () => {
  const probes = globSync(join(ROOT, "deploy/helm/ringwall/templates/*.yaml")).flatMap(
    (file) => readFileSync(file, "utf8").match(/^( +)\w+Probe:\n(?:\1 .*\n)+/gm) ?? [],
  );
  expect(probes).not.toEqual([]);
  expect(probes.filter((probe) => !probe.includes("timeoutSeconds: 5"))).toEqual([]);
});
