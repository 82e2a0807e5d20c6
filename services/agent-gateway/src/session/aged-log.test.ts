import { CLAIM_LIMIT, purgeHeaders, TOMBSTONE_TTL_MS } from "@ringwall/streams";
import { AgentState } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type Bench, claim } from "../testing/bench.ts";
import {
  accepted,
  advance,
  batch,
  epoch,
  GENERATION,
  inputsAt,
  registered,
} from "../testing/records.ts";
import { A, B, store, synced, withHead } from "../testing/scenes.ts";

const ACCEPTED = { ...inputsAt(1), generation: GENERATION + 1n };

function removeAndForget(bench: Bench): Bench {
  bench.feed({
    ...registered("rw", "web-1"),
    payload: new Uint8Array(),
    headers: purgeHeaders("1h"),
  });
  bench.feed(batch("rw", { tombstones: [{ workload: "web-1", version: 1n }] }));
  bench.feed(batch("rw", { timeUnixMs: BigInt(TOMBSTONE_TTL_MS + 1) }));
  return bench;
}

function accept(bench: Bench): void {
  bench.feed(accepted("rw", ACCEPTED.generation));
  bench.feed(batch("rw", { inputs: ACCEPTED }));
}

describe("the agent of a forgotten host", () => {
  it("stays REMOVED, and gets a policy again when the host returns", () => {
    const bench = removeAndForget(synced());
    expect(bench.state()).toBe(AgentState.REMOVED);
    bench.hello("web-1", claim(A, 1));
    expect(bench.state()).toBe(AgentState.REMOVED);
    expect(bench.convergence().missing).toEqual([]);
    bench.feed(registered("rw", "web-1"));
    store(bench, B);
    bench.feed(advance("rw", "web-1", undefined, { version: 8, policy: B }));
    expect(bench.push().headVersion).toBe(8n);
  });

  it.each([
    ["a version above the floor", claim(A, 2)],
    ["newer inputs than the log", { ...claim(A, 1), inputs: inputsAt(1, 50) }],
  ])("is UNKNOWN if it has %s", (_what, hello) => {
    const bench = removeAndForget(withHead());
    bench.hello("web-1", hello);
    expect(bench.state()).toBe(AgentState.UNKNOWN);
  });

  it("is UNKNOWN after a restore, which may have lost the host", () => {
    const bench = removeAndForget(withHead());
    accept(bench);
    bench.hello("web-1", claim(A, 1));
    expect(bench.state()).toBe(AgentState.UNKNOWN);
  });
});

describe("an agent with a version far above the head", () => {
  it("gets the head of a later epoch", () => {
    const bench = withHead();
    bench.feed(epoch("rw", 2n, { inputs: inputsAt(1) }));
    bench.feed(advance("rw", "web-1", undefined, { version: 1, policy: A }, { epoch: 2n }));
    bench.hello("web-1", claim(A, 3 * CLAIM_LIMIT));
    expect(bench.push()).toMatchObject({ epoch: 2n, headVersion: 1n });
    expect(bench.convergence().missing).toMatchObject([{ reason: "behind" }]);
  });

  it("is reported to the version-keeper once an operator has accepted a restore", () => {
    const bench = withHead();
    bench.hello("web-1", claim(A, 3 * CLAIM_LIMIT));
    expect(bench.status().detail).toContain("above the latest");
    accept(bench);
    expect(bench.status().detail).toContain("conflicts with VERSIONS");
  });
});
