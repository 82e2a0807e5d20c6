import { fromBinary } from "@bufbuild/protobuf";
import { canonical } from "@ringwall/rendered";
import { AgentState, EnforcementMode, MarkEnforcedRequestSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type Bench, claim } from "../testing/bench.ts";
import { advance, commit, inputsAt } from "../testing/records.ts";
import { A, B, store, synced, withHead } from "../testing/scenes.ts";

const WEAK = canonical({ ...A, mode: EnforcementMode.VISIBILITY });
const ENFORCES = { ...claim(A, 1), mode: EnforcementMode.ENFORCED };

/**
 * Advances the head to a visibility-mode policy, which admits everything, rendered at commit `at`.
 */
function weaken(bench: Bench, at: number): void {
  store(bench, WEAK);
  const step = [
    { version: 1, policy: A },
    { version: 2, policy: WEAK },
  ] as const;
  bench.feed(advance("rw", "web-1", ...step, { inputs: inputsAt(at) }));
}

/** Returns the requests that asked the registrar to mark hosts as enforced. */
function told(bench: Bench) {
  return bench
    .all("request")
    .filter(({ subject }) => subject.includes("internal.workload.enforced"))
    .map(({ payload }) => fromBinary(MarkEnforcedRequestSchema, payload));
}

describe("an enforcing host", () => {
  it("gets no weaker policy without a weakening commit, and is reported to the registrar as enforced", () => {
    const bench = withHead();
    weaken(bench, 1);
    bench.hello("web-1", ENFORCES);
    bench.wait(3000);
    expect(bench.pushes()).toEqual([]);
    expect(bench.status()).toMatchObject({
      state: AgentState.PENDING,
      detail: "the host is enforced, and no commit has weakened its mode",
    });
    expect(told(bench)).toMatchObject([
      { workloads: ["web-1"], enforced: true, at: { configSequence: 1n } },
    ]);
    bench.wait(3000);
    expect(told(bench)).toHaveLength(2);
    store(bench, B);
    const from = { version: 2, policy: WEAK };
    bench.feed(advance("rw", "web-1", from, { version: 3, policy: B }));
    expect(bench.push().headVersion).toBe(3n);
  });

  it("gets a weaker policy after a commit that names it, even if its Hello predates the commit", () => {
    const bench = withHead();
    bench.feed(commit("rw", 2, "", ["web-1"]));
    weaken(bench, 2);
    bench.hello("web-1", ENFORCES);
    expect(bench.push().headVersion).toBe(2n);
    expect(told(bench)).toEqual([]);
  });

  it("is not weakened by a commit older than its policy", () => {
    const bench = withHead();
    bench.feed(commit("rw", 2, "", ["web-1"]));
    bench.feed(commit("rw", 3));
    weaken(bench, 3);
    bench.hello("web-1", { ...ENFORCES, inputs: inputsAt(3) });
    expect(bench.pushes()).toEqual([]);
    expect(told(bench)).toMatchObject([{ at: { configSequence: 3n } }]);
  });

  it.each([
    ["its agent could not store", { inputs: inputsAt(1), unstoredInForce: true }],
    ["its agent has no record of", { inputs: undefined }],
  ])("is not weakened by a commit that may predate a policy which %s", (_which, hello) => {
    const bench = withHead();
    bench.feed(commit("rw", 2, "", ["web-1"]));
    bench.feed(commit("rw", 3));
    weaken(bench, 3);
    bench.hello("web-1", { ...ENFORCES, ...hello });
    expect(bench.pushes()).toEqual([]);
    expect(told(bench)).toMatchObject([{ at: { configSequence: 3n } }]);
    bench.feed(commit("rw", 4, "", ["web-1"]));
    bench.wait(3000);
    expect(bench.push().headVersion).toBe(2n);
  });

  it("is recognized by its last acknowledged policy if its agent is too old to report a mode", () => {
    const old = withHead();
    weaken(old, 1);
    old.hello("web-1", claim(A, 1));
    expect(old.push().headVersion).toBe(2n);

    const bench = synced();
    bench.effects = [];
    weaken(bench, 1);
    expect(bench.pushes()).toEqual([]);
    expect(told(bench)).toHaveLength(1);
  });
});
