import { create } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import type { Operator } from "@ringwall/client";
import { findProblems } from "@ringwall/problems";
import {
  AgentState,
  ConvergenceResponseSchema,
  type ListStatusRequest,
  ListStatusResponseSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { statusLines } from "../commands/inspect/status/status-lines.ts";
import { PLAIN } from "../output/paint.ts";
import { MAX_FAULTY_CHECKED, MAX_OFFLINE_CHECKED, readFacts } from "./read-facts.ts";

it("reads a bounded number of offline workloads, and lists them if the registrar is down", async () => {
  let next = 0;
  const call = async (verb: string, { states = [], missingAgents }: Partial<ListStatusRequest>) => {
    if (verb !== "status.list") throw new OperatorError("transport", "nobody answers");
    if (missingAgents || !states.includes(AgentState.OFFLINE))
      return create(ListStatusResponseSchema);
    const workloads = Array.from({ length: 1_000 }, () => {
      next += 1;
      return { workload: `h${next}`, state: AgentState.OFFLINE, headVersion: 1n };
    });
    return create(ListStatusResponseSchema, { workloads, more: true });
  };
  const facts = await readFacts(
    // Only these two methods are used.
    { call, callAll: async () => [] } as unknown as Operator,
    { services: [], unresponsive: [], hungInstances: [], isClustered: false, servers: undefined },
    { head: undefined, environment: "", fileCount: 0, hasAlertSinks: false },
    create(ConvergenceResponseSchema, { offline: 100_000 }),
  );
  expect(facts.behind).toHaveLength(MAX_OFFLINE_CHECKED);
  expect(statusLines(findProblems(facts), [], PLAIN)).toContainEqual([
    "offline",
    expect.stringMatching(/^h1, .* and 4992 more: offline and behind; its mode is unknown$/),
  ]);
});

it.each([
  ["", MAX_FAULTY_CHECKED],
  ["the store was restored", 0],
])("bounds the HELD workloads, and reads none during a hold (%#)", async (heldReason, read) => {
  let next = 0;
  const call = async (verb: string, { states = [] }: { readonly states?: AgentState[] }) => {
    if (verb !== "status.list") throw new OperatorError("transport", "nobody answers");
    if (!states.includes(AgentState.HELD)) return create(ListStatusResponseSchema);
    const workloads = Array.from({ length: 1_000 }, () => ({
      workload: `h${next++}`,
      state: AgentState.HELD,
    }));
    return create(ListStatusResponseSchema, { workloads, more: true });
  };
  const { agents } = await readFacts(
    // Only these two methods are used.
    { call, callAll: async () => [] } as unknown as Operator,
    { services: [], unresponsive: [], hungInstances: [], isClustered: false, servers: undefined },
    { head: undefined, environment: "", fileCount: 0, hasAlertSinks: false },
    create(ConvergenceResponseSchema, { heldReason }),
  );
  expect(agents).toHaveLength(read);
});
