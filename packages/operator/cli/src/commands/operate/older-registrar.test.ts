import { admitWorkload, type Operator } from "@ringwall/client";
import { expect, it } from "vitest";
import { createToken } from "./create-token.ts";

const ENDPOINT = { url: "nats://localhost", prefix: "rw", authority: "" };

/** A registrar that ignores lists of services. It has stored `workload`, and may miss the survey. */
function olderRegistrar(answersSurvey: boolean, workload: object = {}) {
  const calls: string[] = [];
  const operator = {
    callAll: async () => (answersSurvey ? [{ service: "registrar", instance: "old" }] : []),
    call: async (name: string) => {
      calls.push(name);
      return { revision: 1n, credential: "jwt", workloads: [workload] };
    },
  } as unknown as Operator;
  return { operator, calls };
}

it("--services writes nothing while an older registrar runs", async () => {
  const { operator, calls } = olderRegistrar(true);
  const refusal = "registrar old is too old";
  await expect(admitWorkload(operator, { id: "a", services: [] })).rejects.toThrow(refusal);
  await expect(createToken(operator, { allowedServices: {} }, ENDPOINT)).rejects.toThrow(refusal);
  expect(calls).toEqual([]);
});

it("--services fails if an older registrar has ignored it", async () => {
  const { operator } = olderRegistrar(false);
  const refusal = "but not with these services";
  await expect(admitWorkload(operator, { id: "a", services: [] })).rejects.toThrow(refusal);
  await expect(createToken(operator, { allowedServices: {} }, ENDPOINT)).rejects.toThrow(
    "no token was issued",
  );
  const listed = olderRegistrar(true, { allowedServices: { patterns: [] } }).operator;
  await expect(admitWorkload(listed, { id: "a", services: "any" })).rejects.toThrow(refusal);
});
