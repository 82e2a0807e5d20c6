import { expect, it } from "vitest";
import { Out } from "../../output/out.ts";
import { formatTrace } from "./trace.ts";

it("folds the first line to the width of a terminal", () => {
  const stdout = { write: () => true, isTTY: true, columns: 80 };
  const out = new Out({ stdout, stderr: stdout, json: false, colour: false, environment: {} });
  const lines = formatTrace(
    out,
    {
      sequence: 12n,
      commitId: new Uint8Array(32),
      author: "alice",
      claimedAuthor: "",
      message: "Allow the web servers to reach the payments database",
      storedUnixMs: 1_000,
      renderedUnixMs: 0,
      versionedUnixMs: 0,
      workloads: [],
      isExact: true,
      rollout: { state: "converged", hosts: 0, acked: 0, missing: [] },
    },
    [],
    false,
  );
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  expect(lines.join()).toContain("database");
});
