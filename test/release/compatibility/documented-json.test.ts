// The fields of `--json` that the manual names.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { settle, WORKLOADS } from "../../support/plane/estate.ts";

let plane: ControlPlane;

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: WORKLOADS });
  await settle(plane);
  await writeFile(join(plane.directory, "hosts.csv"), "name,role\nmail-1.example.com,mail\n");
});

afterAll(() => plane?.close());

it.each([
  ["get workloads", ["workloads.0.state", "workloads.0.labels.0.source"]],
  ["explain web-1 db-1 5432/tcp", ["allowed", "by", "verdict"]],
  ["explain role=web db-1 5432/tcp", ["allowed", "verdict", "groups"]],
  [
    "explain web-1 db-1 5433/tcp",
    ["gaps.0.kind", "gaps.0.workload", "gaps.0.message", "decidingRules", "draft.yaml"],
  ],
  // A refusal has these fields too, and needs no pods.
  ["suggest role=db --format networkpolicy", ["error.omitted", "error.ambiguous", "error.skipped"]],
  ["trace", ["commit.storedAt"]],
  ["import csv DIR/hosts.csv --apply", ["hosts.0.id", "hosts.0.name"]],
])("%s has its documented fields", async (command, fields) => {
  const args = command.split(" ").map((each) => each.replace("DIR", plane.directory));
  const result = JSON.parse((await plane.ringwall([...args, "--json"])).stdout);
  for (const field of fields) expect(result).toHaveProperty(field);
});
