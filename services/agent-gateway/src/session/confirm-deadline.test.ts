import { AgentState } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type Bench, claim } from "../testing/bench.ts";
import { advance, batch, commit, commitId, inputsAt } from "../testing/records.ts";
import { A, B, C, store, synced } from "../testing/scenes.ts";

const BODIES = [A, B, C];

/** Renders the next version of web-1 from a commit. */
function render(bench: Bench, version: number, sequence: number): void {
  const [from = A, to = A] = BODIES.slice(version - 2);
  store(bench, to);
  const [before, after] = [
    { version: version - 1, policy: from },
    { version, policy: to },
  ];
  bench.feed(advance("rw", "web-1", before, after, { inputs: inputsAt(sequence) }));
}

/** Commit 2 has a minute to be confirmed; 10 s later it is pushed as version 2. */
function unconfirmed(): Bench {
  const bench = synced();
  bench.feed(commit("rw", 2, "prod", [], { confirmWithinMs: 60_000n }));
  bench.pass(10_000);
  render(bench, 2, 2);
  return bench;
}

/** The deadline passes, and the agent comes back with version 1. */
function rollBack(bench: Bench): void {
  bench.pass(50_000);
  bench.effects = [];
  bench.hello("web-1", { ...claim(A, 1), nonce: 43n });
}

describe("the deadline of an unconfirmed commit", () => {
  it("is sent as the time left, and the acknowledgement is answered at once", () => {
    const bench = unconfirmed();
    expect(bench.push()).toMatchObject({ headVersion: 2n, rollbackAfterMs: 50_000n });
    bench.ack(bench.push());
    expect(bench.downs().at(-1)?.body).toMatchObject({
      case: "pulse",
      value: { ackedVersion: 2n },
    });
  });

  it("is not sent with a later commit once the agent has the unconfirmed one", () => {
    const bench = unconfirmed();
    bench.ack(bench.push());
    bench.feed(commit("rw", 3));
    render(bench, 3, 3);
    expect(bench.push()).toMatchObject({ headVersion: 3n, rollbackAfterMs: 0n });
  });

  it("is not sent to a host that the commit did not change", () => {
    const bench = synced();
    bench.feed(commit("rw", 2, "prod", [], { confirmWithinMs: 60_000n }));
    bench.feed(batch("rw", { inputs: inputsAt(2) }));
    bench.feed(commit("rw", 3));
    render(bench, 2, 3);
    expect(bench.push()).toMatchObject({ headVersion: 2n, rollbackAfterMs: 0n });
  });

  it("withholds the policy from a host that rolled back until the revert is rendered", () => {
    const bench = unconfirmed();
    rollBack(bench);
    bench.feed(commit("rw", 3, "prod", [], { takesBack: commitId(2) }));
    bench.wait(2000);
    expect(bench.pushes()).toEqual([]);
    expect(bench.state()).toBe(AgentState.PENDING);
    render(bench, 3, 3);
    expect(bench.push()).toMatchObject({ headVersion: 3n, rollbackAfterMs: 0n });
  });

  it("ends with a confirmation: a host that rolled back gets the policy again", () => {
    const bench = unconfirmed();
    bench.feed(commit("rw", 3, "prod", [], { confirms: commitId(2) }));
    rollBack(bench);
    expect(bench.push()).toMatchObject({ headVersion: 2n, rollbackAfterMs: 0n });
  });

  it("holds nothing back once it is suspended, but is offered only once a minute", () => {
    const bench = unconfirmed();
    rollBack(bench);
    bench.feed(commit("rw", 3, "prod", [], { suspends: commitId(2) }));
    bench.wait(2000);
    expect(bench.push()).toMatchObject({ headVersion: 2n, rollbackAfterMs: 5000n });

    bench.effects = [];
    bench.hello("web-1", { ...claim(A, 1), nonce: 44n });
    bench.wait(2000);
    expect(bench.pushes()).toEqual([]);
    bench.pass(60_000);
    bench.hello("web-1", { ...claim(A, 1), nonce: 45n });
    expect(bench.push()).toMatchObject({ headVersion: 2n, rollbackAfterMs: 5000n });
  });
});
