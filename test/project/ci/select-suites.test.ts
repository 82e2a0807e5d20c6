import { describe, expect, it } from "vitest";
import { selectSuites } from "../../../scripts/ci/select-suites.mjs";

const SUITES = [
  { name: "lint", command: "lint", core: "" },
  { name: "fuzz", command: "fuzz", arguments: "--seconds 9", core: "--seconds 1" },
  { name: "faults", command: "faults" },
  { name: "soak", command: "soak", onlyByName: true },
];

const select = (line) => selectSuites(SUITES, line.split(" ").filter(Boolean));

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
