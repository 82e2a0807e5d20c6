import { systemClock } from "@ringwall/actor";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { TableWatchdog } from "./table-watchdog.ts";

let watchdog: TableWatchdog;
let reports: (string | undefined)[];
let requests: number;

beforeEach(() => {
  vi.useFakeTimers();
  [reports, requests] = [[], 0];
  watchdog = new TableWatchdog({
    clock: systemClock,
    report: (cause) => reports.push(cause),
    requestCheck: () => {
      requests += 1;
    },
  });
});

afterEach(() => vi.useRealTimers());

it("reports nothing for checks that finish", () => {
  watchdog.onChange();
  watchdog.onCheck()();
  watchdog.onCheckDue();
  vi.advanceTimersByTime(19_000);
  watchdog.onCheck()();
  vi.advanceTimersByTime(60_000);
  expect({ reports, requests }).toEqual({ reports: [], requests: 0 });
});

it("reports a change whose check hangs, until that check finishes", () => {
  watchdog.onChange();
  const verified = watchdog.onCheck();
  vi.advanceTimersByTime(5000);
  verified();
  expect(reports).toEqual([expect.stringContaining("may have changed the rules"), undefined]);
});

it("reports a routine check that never begins", () => {
  watchdog.onCheckDue();
  vi.advanceTimersByTime(20_000);
  expect(watchdog.cause).toContain("has not finished in 20 s");
});

it("does not trust a check that began before the last change", () => {
  const verified = watchdog.onCheck();
  watchdog.onChange();
  verified();
  vi.advanceTimersByTime(5000);
  expect(watchdog.cause).toBeDefined();
});

it("keeps the error of a failed check, and asks for more checks until it is stopped", () => {
  watchdog.onFailure("no memory");
  vi.advanceTimersByTime(10_000);
  watchdog.stop();
  vi.advanceTimersByTime(60_000);
  expect({ reports, requests }).toEqual({ reports: ["no memory"], requests: 2 });
});
