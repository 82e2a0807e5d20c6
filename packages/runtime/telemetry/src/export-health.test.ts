import { ExportResultCode } from "@opentelemetry/core";
import { describe, expect, it } from "vitest";
import { ExportHealth, WARNING_INTERVAL_MS } from "./export-health.ts";

const FAILED = { code: ExportResultCode.FAILED, error: new Error("refused") };
const SUCCESS = { code: ExportResultCode.SUCCESS };

/** Returns the levels of the messages about 300 exports, which span three warning intervals. */
function report(fails: (index: number) => boolean): string {
  const levels: string[] = [];
  const reporter = { warn: () => levels.push("warn"), info: () => levels.push("info") };
  const health = new ExportHealth("traces", reporter);
  for (let index = 0; index < 300; index += 1)
    health.record(fails(index) ? FAILED : SUCCESS, (index * WARNING_INTERVAL_MS) / 100);
  return levels.join(" ");
}

describe("ExportHealth", () => {
  it.each<[string, (index: number) => boolean, string]>([
    ["works", () => false, ""],
    ["stays down", () => true, "warn warn warn"],
    ["comes back", (index) => index < 50, "warn info"],
    ["fails every other export", (index) => index % 2 === 0, "warn info warn info warn info"],
    ["fails again for good", (index) => index !== 1, "warn info warn warn"],
  ])("reports a collector that %s at a bounded rate", (_, fails, levels) => {
    expect(report(fails)).toBe(levels);
  });
});
