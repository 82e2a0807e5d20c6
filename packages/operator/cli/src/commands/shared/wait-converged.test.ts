import { create } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import type { Operator } from "@ringwall/client";
import { ConvergenceResponseSchema, ListWorkloadsResponseSchema, Presence } from "@ringwall/wire";
import { expect, it } from "vitest";
import { waitConverged } from "./wait-converged.ts";

const RECORDS = [
  { id: "node-1", leased: true, presence: Presence.EXPIRED },
  { id: "pod-1", host: "node-1" },
  { id: "silent-1", leased: true, presence: Presence.EXPIRED, keys: ["key"] },
];

/** Waits for a commit. Each element of `polls` lists the workloads that are offline at one poll. */
function wait(polls: string[][], hasRegistry = true) {
  const call = async (verb: string, body: { filter: { ids: string[] } }) => {
    if (verb === "workload.list") {
      if (!hasRegistry) throw new OperatorError("transport", "no registrar");
      const workloads = RECORDS.filter(({ id }) => body.filter.ids.includes(id));
      return create(ListWorkloadsResponseSchema, { workloads });
    }
    const missing = (polls.shift() ?? []).map((workload) => ({ workload, reason: "offline" }));
    const counts = { agents: 3, acked: 3 - missing.length, converged: missing.length === 0 };
    return create(ConvergenceResponseSchema, { rendered: true, missing, ...counts });
  };
  const commit = {
    configSequence: 2n,
    isOwnCommit: true,
    sentAtMs: performance.now(),
    documents: { files: [], isNamed: () => true },
  };
  return waitConverged({ call } as unknown as Operator, commit, 600, new AbortController().signal);
}

it("waits for the other workloads, then fails for a revoked node's pod", async () => {
  await expect(wait([["pod-1", "silent-1"], ["pod-1"]])).rejects.toMatchObject({
    code: "not-converged",
    details: { lines: ["pod-1: offline (its host node-1 is revoked)"] },
  });
});

it("keeps waiting if the registry cannot say who is revoked", async () => {
  expect(await wait([["pod-1"]], false)).toMatchObject({ converged: true });
});
