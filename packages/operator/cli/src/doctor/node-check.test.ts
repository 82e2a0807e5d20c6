import { fail, ok } from "@ringwall/host-setup/check";
import { expect, test } from "vitest";
import { nodeCheck } from "./node-check.ts";

test.each(["20.19.0", "20.100.1", "22.0.0", "24.1.0", "100.0.0"])(
  "doctor accepts Node %s",
  (version) => {
    expect(nodeCheck(version)).toEqual(ok("node", version));
  },
);

test.each(["8.17.0", "18.20.4", "20.9.0", "20.18.3"])("doctor rejects Node %s", (version) => {
  expect(nodeCheck(version)).toEqual(fail("node", version, "install Node 20.19 or newer"));
});
