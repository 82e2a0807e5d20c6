import { admitWorkload, type Operator } from "@ringwall/client";
import { expect, it } from "vitest";
import { createToken } from "./create-token.ts";

const ENDPOINT = { url: "nats://localhost", prefix: "rw", authority: "" };

/** A registrar that ignores lists of services. It has stored `workload`. */
function olderRegistrar(workload: object = {}): Operator {
  const call = async () => ({ revision: 1n, credential: "jwt", workloads: [workload] });
  return { call } as unknown as Operator;
}

it("--services fails if an older registrar has ignored it", async () => {
  const operator = olderRegistrar();
  const refusal = "but not with these services";
  await expect(admitWorkload(operator, { id: "a", services: [] })).rejects.toThrow(refusal);
  await expect(createToken(operator, { allowedServices: {} }, ENDPOINT)).rejects.toThrow(
    "no token was issued",
  );
  const listed = olderRegistrar({ allowedServices: { patterns: [] } });
  await expect(admitWorkload(listed, { id: "a", services: "any" })).rejects.toThrow(refusal);
});
