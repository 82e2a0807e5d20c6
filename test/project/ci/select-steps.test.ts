import { describe, expect, it } from "vitest";
import { selectSteps } from "../../../scripts/ci/select-steps.mjs";

const SUITES = [
  { name: "checks", steps: [{ name: "lint", command: "lint", core: "" }] },
  {
    name: "server",
    steps: [
      {
        name: "fuzz",
        command: "fuzz",
        core: "--seconds 1",
        full: "--seconds 9",
        servers: ["redis"],
      },
      { name: "faults", command: "faults" },
    ],
  },
  { name: "long", onlyByName: true, steps: [{ name: "soak", command: "soak", full: "--hours 1" }] },
];

const select = (line) => selectSteps(SUITES, line.split(" ").filter(Boolean));

describe("the command line of .ci/run", () => {
  it.each([
    ["", ["lint", "fuzz --seconds 1"]],
    ["--full", ["lint", "fuzz --seconds 9", "faults"]],
    ["--except lint", ["fuzz --seconds 1"]],
    ["--full --except fuzz", ["lint", "faults"]],
    ["soak faults", ["faults", "soak --hours 1"]],
    ["server", ["fuzz --seconds 1"]],
    ["--full server fuzz", ["fuzz --seconds 9", "faults"]],
    ["--full --except server", ["lint"]],
    ["long", ["soak --hours 1"]],
    ["--resume", ["lint", "fuzz --seconds 9", "faults"]],
    ["fuzz --full", ["fuzz --seconds 9"]],
  ])("%j runs %j", (line, commands) => {
    expect(select(line).steps.map(({ command }) => command)).toEqual(commands);
  });

  it("installs a step's servers only outside the core", () => {
    const servers = (line: string) => select(line).steps[0].servers;
    expect(["fuzz", "--full fuzz", "fuzz -- x"].map(servers)).toEqual([[], ["redis"], ["redis"]]);
  });

  it("replaces a step's arguments with those after --", () => {
    expect(select("fuzz -- --help --full")).toMatchObject({
      tier: "core",
      steps: [{ command: "fuzz" }],
      ownArguments: ["--help", "--full"],
    });
  });

  it.each([
    "fizz",
    "--ful",
    "-- --seconds 1",
    "lint fuzz -- x",
    "server -- x",
    "--resume fuzz -- x",
  ])("refuses %j", (line) => {
    expect(select(line).kind).toBe("error");
  });
});
