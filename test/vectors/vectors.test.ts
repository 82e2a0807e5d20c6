import { readFile } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import { FAMILIES } from "./families.ts";
import { runVectors } from "./runner.ts";

const FILES = ["endpointmeta", "routes", "rendered", "declared"];

describe("the test vectors", () => {
  it.each(FILES)("of %s pass for every function that has a binding", async (name) => {
    const text = await readFile(new URL(`${name}.jsonl`, import.meta.url), "utf8");
    const bound = text
      .split("\n")
      .filter((line) => line !== "" && FAMILIES.has(JSON.parse(line).fn.split(".")[0]));
    const outcomes = await runVectors(bound.join("\n"));
    expect(outcomes).toHaveLength(bound.length);
    expect(outcomes.filter(({ verdict }) => verdict !== "passed")).toEqual([]);
  });
});

describe("runVectors", () => {
  async function verdicts(...vectors: readonly unknown[]) {
    const lines = vectors.map((each) => (typeof each === "string" ? each : JSON.stringify(each)));
    const outcomes = await runVectors(lines.join("\n"));
    return outcomes.map(({ id, verdict, detail }) => [id, verdict, ...detail]);
  }
  const port = (id: string, text: string, rest: object) => ({
    id,
    fn: "endpointmeta.port",
    in: { annotations: { "endpoint.aether.io/port": text } },
    ...rest,
  });

  it("reports the wanted and actual values of a failing vector", async () => {
    expect(
      await verdicts(
        port("a", "80", { want: 80 }),
        port("b", "80", { want: 81 }),
        port("c", "80", { wantError: "port" }),
        port("d", "x", { want: 80 }),
        port("e", "x", { wantError: "weight" }),
        port("f", "x", { wantError: "port" }),
      ),
    ).toEqual([
      ["a", "passed"],
      ["b", "failed", "wanted 81", "actual 80"],
      ["c", "failed", "wanted error port", "actual 80"],
      ["d", "failed", "wanted 80", "actual error port"],
      ["e", "failed", "wanted error weight", "actual error port"],
      ["f", "passed"],
    ]);
  });

  it("counts a network policy case as one vector, and compares the side that refuses", async () => {
    const world = {
      namespaces: { x: {} },
      pods: [{ ns: "x", name: "a", labels: {}, ips: ["10.0.0.1"] }],
      externals: ["192.0.2.1"],
      probes: [{ port: 80, protocol: "TCP" }],
    };
    const steps = [{}, { policies: [{ metadata: { namespace: "x", name: "deny" }, spec: {} }] }];
    const flow = { from: "ip:192.0.2.1", to: "x/a", port: 80, protocol: "TCP" };
    const cases = ["ingress", "egress"].map((by) => ({
      id: by,
      world,
      steps,
      expect: [[], [{ ...flow, by }]].map((deny) => ({ default: "allow", flows: 2, deny })),
    }));
    expect((await verdicts(...cases)).map(([, verdict]) => verdict)).toEqual(["passed", "failed"]);
  });

  it("reports unknown functions", async () => {
    const rest = { in: {}, want: 1 };
    expect(
      await verdicts(
        { id: "a", fn: "nothing.here", ...rest },
        { id: "b", fn: "labels.nothing", ...rest },
        { id: "c", fn: "labels.constructor", ...rest },
        { id: "d", fn: "labels", ...rest },
      ),
    ).toEqual([
      ["a", "unknown", "unknown function nothing.here"],
      ["b", "unknown", "unknown function labels.nothing"],
      ["c", "unknown", "unknown function labels.constructor"],
      ["d", "unknown", "unknown function labels"],
    ]);
  });

  it("fails malformed lines, duplicate ids and exceptions without a code", async () => {
    const found = await verdicts(
      "{",
      "[]",
      "null",
      { id: "x", fn: "labels.isKey", in: { text: "a" } },
      "",
      port("a", "80", { want: 80 }),
      port("a", "80", { want: 80 }),
      { id: "b", fn: "labels.version", in: {}, wantError: "anything" },
    );
    expect(found.map(([id, verdict]) => [id, verdict])).toEqual([
      ["line 1", "failed"],
      ["line 2", "failed"],
      ["line 3", "failed"],
      ["line 4", "failed"],
      ["a", "passed"],
      ["a", "failed"],
      ["b", "failed"],
    ]);
    expect(found[6]?.[3]).toContain("exception TypeError");
  });
});
