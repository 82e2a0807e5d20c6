import { fail, ok } from "@ringwall/host-setup/check";
import { expect, test } from "vitest";
import { nodeCheck } from "./node-check.ts";

test.each(["26.0.0", "26.15.1", "27.1.0", "100.0.0"])("doctor accepts Node %s", (version) => {
  expect(nodeCheck(version)).toEqual(ok("node", version));
});

test.each(["8.17.0", "20.19.0", "25.9.0"])("doctor rejects Node %s", (version) => {
  expect(nodeCheck(version)).toEqual(fail("node", version, "install Node 26 or newer"));
});
