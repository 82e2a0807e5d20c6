import { describe, expect, it } from "vitest";
import { checkServerVersion } from "./server-version.ts";

describe("doctor's nats-server version check", () => {
  it.each([
    ["2.11.30", "fail"],
    ["2.12.11", "warn"],
    ["2.12.12", "ok"],
    ["2.13.9", "warn"],
    ["2.14.2", "warn"],
    ["2.14.3-RC.1", "ok"],
    ["2.15.0", "ok"],
    ["3.0.0", "ok"],
    ["unknown", "fail"],
  ])("rates %s as %s", (version, verdict) => {
    const check = checkServerVersion(version, "here");
    expect(check.verdict).toBe(verdict);
    expect(check.todo).toMatch(verdict === "ok" ? /^$/ : /2\.12\.12, 2\.14\.3, or newer$/);
  });
});
