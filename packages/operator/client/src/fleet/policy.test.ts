import { create, toBinary } from "@bufbuild/protobuf";
import {
  type GetPolicyRequest,
  GetPolicyResponseSchema,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import type { Operator } from "../operator.ts";
import { readPolicy } from "./policy.ts";

/** Serves a policy in two parts. `editionAt` says which of its editions each call gets. */
function serving(editionAt: (call: number) => number): Operator {
  let calls = 0;
  const call = async (_verb: string, { part }: GetPolicyRequest) => {
    const edition = editionAt(calls++);
    const inboundRules = [1, 2].map((at) => ({
      ruleId: `${at}`,
      peerCidrs: [`10.0.0.${edition}`],
    }));
    const bytes = toBinary(WorkloadPolicySchema, create(WorkloadPolicySchema, { inboundRules }));
    const data = bytes.slice((part * bytes.length) / 2, ((part + 1) * bytes.length) / 2);
    return create(GetPolicyResponseSchema, { count: 2, digest: Uint8Array.of(edition), data });
  };
  return { call } as unknown as Operator;
}

it("reads a policy again if it changes between two parts", async () => {
  const { policy } = await readPolicy(
    serving((call) => Math.min(call, 1)),
    "db",
    0n,
  );
  expect(policy.inboundRules.map(({ peerCidrs }) => peerCidrs)).toEqual([
    ["10.0.0.1"],
    ["10.0.0.1"],
  ]);
});

it("gives up on a policy that changes with every call", async () => {
  await expect(
    readPolicy(
      serving((call) => call),
      "db",
      0n,
    ),
  ).rejects.toThrow("keeps changing");
});
