import { describe, expect, it } from "vitest";
import { parseTime, timeRange } from "./time-range.ts";

const NOW = Date.UTC(2026, 4, 5, 8);

describe("parseTime", () => {
  it.each([
    ["12h", Date.UTC(2026, 4, 4, 20)],
    ["12h ago", Date.UTC(2026, 4, 4, 20)],
    ["999999d", 0],
    ["2026-05-04", Date.UTC(2026, 4, 4)],
    ["2026-05-04 22:00:05", Date.UTC(2026, 4, 4, 22, 0, 5)],
    ["2026-05-04T22:00+02:00", Date.UTC(2026, 4, 4, 20)],
    ["2026-05-04T22:00:05.250Z", Date.UTC(2026, 4, 4, 22, 0, 5, 250)],
  ])("reads %s", (text, unixMs) => {
    expect(parseTime(text, NOW)).toBe(unixMs);
  });

  it.each(["", "5", "yesterday", "2026-02-30", "2026-13-01", "2026-05-04T25:00", "22:00"])(
    "rejects %j",
    (text) => {
      expect(parseTime(text, NOW)).toBeUndefined();
    },
  );
});

it("timeRange rejects a range that ends before it begins", () => {
  expect(() => timeRange(2, 1)).toThrow("must begin before it ends");
});
