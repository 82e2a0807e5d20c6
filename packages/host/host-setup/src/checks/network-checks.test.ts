import { expect, it } from "vitest";
import { conntrackCheck } from "./network-checks.ts";

it.each([
  [799, 1000, "ok", "799 of 1000 entries (79%)"],
  [800, 1000, "warn", "800 of 1000 entries (80%)"],
  [995, 1000, "fail", "995 of 1000 entries (99%): full"],
  [5, 0, "ok", "5 entries, no limit"],
])("doctor rates %i of %i conntrack entries as %s", (entries, limit, verdict, found) => {
  expect(conntrackCheck({ entries, limit })).toMatchObject({ verdict, found });
});

it("doctor says that an agent turns connection tracking on where it is not loaded", () => {
  expect(conntrackCheck(undefined).found).toContain("the agent turns on connection tracking");
});
