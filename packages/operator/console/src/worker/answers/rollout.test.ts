import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { Operator } from "@ringwall/client";
import {
  AgentState,
  ConvergenceResponseSchema,
  TraceCommitResponseSchema,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { RolloutReader } from "./rollout.ts";

const STORED = 1_000n;
const HAVING = { workload: "db-1", state: AgentState.SYNCED, headVersion: 3n, ackedVersion: 2n };

/** A control plane whose commit gave db-1 its version 2. */
class Plane {
  convergence: MessageInitShape<typeof ConvergenceResponseSchema> = {
    rendered: true,
    agents: 1,
    acked: 1,
  };
  statuses: MessageInitShape<typeof WorkloadStatusSchema>[] = [HAVING];
  versionedUnixMs = STORED + 5n;
  traces = 0;
  // The cast is safe because a trace only uses `call`.
  readonly #reader = new RolloutReader({
    call: async (verb: string) => this.#answer(verb),
  } as Operator);

  read(): ReturnType<RolloutReader["read"]> {
    return this.#reader.read(1, "head");
  }

  #answer(verb: string): unknown {
    if (verb === "status.convergence") return create(ConvergenceResponseSchema, this.convergence);
    if (verb === "status.list")
      return { workloads: this.statuses.map((each) => create(WorkloadStatusSchema, each)) };
    this.traces += 1;
    const { versionedUnixMs } = this;
    return create(TraceCommitResponseSchema, {
      storedUnixMs: STORED,
      versionedUnixMs,
      workloads: [{ workload: "db-1", fromVersion: 1n, version: 2n }],
    });
  }
}

const lacking = (workload: string, reason: string) => [{ workload, reason }];

describe("the rollout of a commit", () => {
  it("is under way until the log has the commit, even if all known hosts have it", async () => {
    const plane = new Plane();
    plane.convergence = { rendered: false, agents: 1, acked: 1 };
    expect((await plane.read()).reached.state).toBe("under-way");
  });

  it("is traced once while nothing changes, and does not stay finished", async () => {
    const plane = new Plane();
    await plane.read();
    expect([(await plane.read()).reached.state, plane.traces]).toEqual(["converged", 1]);
    plane.convergence = {
      rendered: true,
      agents: 1,
      offline: 1,
      missing: lacking("db-1", "offline"),
    };
    plane.statuses = [{ ...HAVING, state: AgentState.OFFLINE, ackedVersion: 1n }];
    expect(await plane.read()).toMatchObject({
      reached: { state: "offline", text: "0 of 1 host; 1 offline" },
      missing: { items: lacking("db-1", "offline") },
      acked: { total: 0 },
    });
  });

  it("is not traced again when a pod joins a converged fleet", async () => {
    const plane = new Plane();
    await plane.read();
    plane.convergence = { rendered: true, agents: 2, acked: 2, hasGuests: true };
    expect([(await plane.read()).reached.state, plane.traces]).toEqual(["converged", 1]);
  });

  it("does not count a held host, whatever version it has acknowledged", async () => {
    const plane = new Plane();
    plane.convergence = { rendered: true, agents: 1, missing: lacking("db-1", "held") };
    expect(await plane.read()).toMatchObject({
      reached: { state: "under-way" },
      acked: { total: 0 },
    });
  });

  it("ignores hosts that lack only a later change, once the gateways have forgotten the commit", async () => {
    const plane = new Plane();
    const missing = [...lacking("db-1", "offline"), ...lacking("web-1", "behind")];
    plane.convergence = { rendered: true, agents: 18, acked: 16, offline: 1, missing };
    plane.statuses = [HAVING, { ...HAVING, workload: "web-1" }];
    expect((await plane.read()).reached).toMatchObject({ state: "converged", text: "1 host" });
  });

  it.each([{ versionedUnixMs: 0n }, { versionedUnixMs: STORED + 86_400_000n }])(
    "doubts the hosts of a commit whose records were trimmed (%#)",
    async (trimmed) => {
      expect((await Object.assign(new Plane(), trimmed).read()).doubt).toContain("trimmed");
    },
  );
});
