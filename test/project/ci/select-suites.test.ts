import { describe, expect, it } from "vitest";
import { selectSuites } from "../../../scripts/ci/select-suites.mjs";

const SUITES = [
  { name: "lint", command: "lint" },
  { name: "fuzz", command: "fuzz", core: "--seconds 1", full: "--seconds 9" },
  { name: "faults", command: "faults", only: "full" },
  { name: "soak", command: "soak", only: "named" },
];

const select = (line) => selectSuites(SUITES, line.split(" ").filter(Boolean));

describe("the command line of .ci/run", () => {
  it.each([
    ["", ["lint", "fuzz --seconds 1"]],
    ["--full", ["lint", "fuzz --seconds 9", "faults"]],
    ["--except lint", ["fuzz --seconds 1"]],
    ["--full --except fuzz", ["lint", "faults"]],
    ["soak faults", ["faults", "soak"]],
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

  it.each(["fizz", "--ful", "-- --seconds 1", "lint fuzz -- x"])("refuses %j", (line) => {
    expect(select(line).kind).toBe("error");
  });
});
