import type { Operator } from "@ringwall/client";
import { expect, it } from "vitest";
import { InterruptibleOperator } from "./interruptible-operator.ts";

it.each([
  ["workload.translate", "interrupted; nothing was changed"],
  ["token.list", "interrupted; nothing was changed"],
  ["agent.revocations", "interrupted; nothing was changed"],
  ["config.blob", "interrupted; nothing was changed"],
  ["token.revoke", "interrupted after 1 change"],
] as const)("Ctrl-C after %s reports: %s", async (verb, message) => {
  const ctrlC = new AbortController();
  // The wrapper calls no other method here, and an empty response is a success.
  const inner = { call: async () => ({}) } as unknown as Operator;
  const operator = new InterruptibleOperator(inner, ctrlC.signal, () => undefined);
  await operator.call(verb, {});
  ctrlC.abort();
  await expect(operator.call("workload.list", {})).rejects.toThrow(message);
});
