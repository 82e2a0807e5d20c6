import { describe, expect, it } from "vitest";
import { parseCoreList } from "../../../scripts/ci/core-list.mjs";
import { selectSuites } from "../../../scripts/ci/select-suites.mjs";

const SUITES = [
  { name: "lint", command: "lint" },
  { name: "fuzz", command: "fuzz", arguments: "--seconds 9" },
  { name: "faults", command: "faults" },
  { name: "soak", command: "soak", onlyByName: true },
];

const CORE = parseCoreList("[lint]\n[fuzz] --seconds 1");

const select = (line) => selectSuites(SUITES, CORE, line.split(" ").filter(Boolean));

describe("the command line of .ci/run", () => {
  it.each([
    ["", ["lint", "fuzz --seconds 1"]],
    ["--full", ["lint", "fuzz --seconds 9", "faults"]],
    ["--except lint", ["fuzz --seconds 1"]],
    ["--full --except fuzz", ["lint", "faults"]],
    ["soak faults", ["faults", "soak"]],
    ["--resume", ["lint", "fuzz --seconds 9", "faults"]],
    ["fuzz --full", ["fuzz --seconds 9"]],
  ])("%j runs %j", (line, commands) => {
    expect(select(line).suites.map(({ command }) => command)).toEqual(commands);
  });

  it("applies the list only in the core, and only to a suite whose files it names", () => {
    const core = parseCoreList("[lint]\n[faults]\na.test.ts\n  passes");
    const listed = (args) => selectSuites(SUITES, core, args).suites.map((suite) => suite.isListed);
    expect(listed(["lint", "faults"])).toEqual([false, true]);
    expect(listed(["--full", "lint", "faults"])).toEqual([false, false]);
  });

  it("refuses a list that names an unknown suite", () => {
    expect(selectSuites(SUITES, parseCoreList("[lnit]"), []).message).toContain("lnit");
  });

  it("replaces a suite's arguments with those after --", () => {
    expect(select("fuzz -- --help --full")).toMatchObject({
      tier: "core",
      suites: [{ command: "fuzz" }],
      ownArguments: ["--help", "--full"],
    });
  });

  it.each(["fizz", "--ful", "-- --seconds 1", "lint fuzz -- x", "--resume fuzz -- x"])(
    "refuses %j",
    (line) => {
      expect(select(line).kind).toBe("error");
    },
  );
});
