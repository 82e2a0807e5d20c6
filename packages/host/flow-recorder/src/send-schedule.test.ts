import { expect, it } from "vitest";
import { DayPage } from "./journal/day-page.ts";
import { dayReport } from "./journal/day-report.ts";
import { SendSchedule } from "./send-schedule.ts";

it("resends a page at once for the host's first policy, but not for the next", () => {
  const today = new DayPage(1, 86_400);
  const schedule = new SendSchedule(() => 1n);
  const isDue = (policyDigest: string | undefined, atMs: number) =>
    schedule.takeDue({ reports: [dayReport(today, today)], today, policyDigest, atMs }).length > 0;
  expect(isDue(undefined, 0)).toBe(true);
  expect(isDue(undefined, 10_000)).toBe(false);
  expect(isDue("first", 20_000)).toBe(true);
  expect(isDue("second", 30_000)).toBe(false);
});
