import { OperatorError } from "@ringwall/basics";
import { fail, ok } from "@ringwall/host-setup/check";
import { expect, it } from "vitest";
import { withHostingCluster } from "./kubernetes-checks.ts";

const KNOWN = { namespace: "ringwall" };
const PASSED = ok("NATS", "connected");
const FAILED = fail("registrar", "no instance", "start it");

it.each([
  ["a request fails after all checks have passed", "transport", KNOWN, PASSED, 1],
  ["it fails and the cluster is unknown", "transport", undefined, PASSED, 1],
  ["the role may not read a known cluster", "denied", KNOWN, PASSED, 1],
  ["the role may not read a fleet that may have no cluster", "denied", undefined, PASSED, 0],
  ["a failed check already says why", "transport", KNOWN, FAILED, 0],
])("doctor says whether it has left out the nodes if %s", async (_, code, known, check, count) => {
  const call = () => Promise.reject(new OperatorError(code, "no answer"));
  const { checks, cluster } = await withHostingCluster([check], { call }, known);
  const warning = expect.objectContaining({ verdict: "warn", found: "not checked: no answer" });
  expect(checks).toEqual([check, ...Array(count).fill(warning)]);
  expect(cluster).toBe(known);
});
