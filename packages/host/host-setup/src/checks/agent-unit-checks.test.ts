import { expect, it } from "vitest";
import { checkUnitRuns, namedFiles } from "./agent-unit-checks.ts";

const RUNNING = {
  Id: "ringwall-agent.service",
  UnitFileState: "enabled",
  ActiveState: "active",
  SubState: "running",
  NRestarts: "0",
  ExecMainStartTimestampMonotonic: "5000000",
};
const STOPPED = { ActiveState: "inactive", SubState: "dead" };

it.each([
  ["runs", {}, 1, "ok"],
  ["is enabled but stopped", STOPPED, 1, "fail"],
  [
    "waits for its next restart",
    { ActiveState: "activating", SubState: "auto-restart" },
    1,
    "fail",
  ],
  ["runs briefly between restarts", { NRestarts: "2" }, 59, "fail"],
  ["has recovered from restarts", { NRestarts: "2" }, 60, "warn"],
  ["has just restarted once", { NRestarts: "1" }, 1, "warn"],
  ["restarted long ago", { NRestarts: "9" }, 3600, "ok"],
  ["runs but is disabled", { UnitFileState: "disabled" }, 1, "warn"],
  ["is disabled and stopped", { ...STOPPED, UnitFileState: "disabled" }, 1, "warn"],
])("doctor rates a unit that %s", (_, changes, seconds, verdict) => {
  const check = checkUnitRuns("agent", { ...RUNNING, ...changes }, (5 + seconds) * 1e6);
  expect(check.verdict).toBe(verdict);
});

it("doctor finds the files among the agent's settings, and a token's only before the join", () => {
  const settings = {
    RINGWALL_JOIN: "/root/token",
    RINGWALL_ANNOTATIONS: "api.annotations",
    RINGWALL_GUESTS: "",
    RINGWALL_ALWAYS_ACCEPT: "tcp/22",
    RINGWALL_ALWAYS_SEND: "/etc/ringwall/send",
    RINGWALL_SERVICES: "shop/api",
  };
  const files = ["/api.annotations", "/etc/ringwall/send"];
  expect(namedFiles(settings, true)).toEqual(files);
  expect(namedFiles(settings, false)).toEqual(["/root/token", ...files]);
  expect(namedFiles({ RINGWALL_JOIN: "a-secret-token" }, false)).toEqual([]);
});

it("doctor says that a unit keeps restarting also while its next start is under way", () => {
  const unit = { ...RUNNING, ActiveState: "activating", SubState: "start", NRestarts: "2" };
  expect(JSON.stringify(checkUnitRuns("agent", unit))).toContain("keeps restarting");
});
