import { create } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import type { Operator } from "@ringwall/client";
import {
  ConvergenceResponseSchema,
  GetTreeResponseSchema,
  ListCommitsResponseSchema,
} from "@ringwall/wire";
import { afterEach, describe, expect, it, vi } from "vitest";
import { overviewAnswer } from "./answers/overview.ts";
import { FleetView } from "./fleet-view.ts";
import { LiveFleet } from "./live-fleet.ts";

/** Follows a fake control plane that answers only the operations in `answers`. */
function follow(answers: Readonly<Record<string, unknown>>): LiveFleet {
  const operator = {
    call: async (verb: string) => {
      if (verb in answers) return answers[verb];
      throw new OperatorError("transport", `${verb}: nobody answers`);
    },
    nowMs: Date.now,
    callAll: async () => [],
    follow: async function* () {
      yield* [];
      await new Promise(() => undefined);
    },
  };
  // LiveEstate uses only the methods above.
  const live = new LiveFleet(operator as unknown as Operator, () => undefined, ended.signal);
  live.start();
  return live;
}

let ended = new AbortController();
afterEach(() => {
  ended.abort();
  ended = new AbortController();
});

describe("LiveFleet", () => {
  it("does not count unanswered requests as contact with the control plane", async () => {
    const live = follow({});
    await vi.waitFor(() => expect(live.convergence.problem).toBeDefined(), 10_000);
    expect(live.services.value).toEqual([]);
    expect(live.heardUnixMs).toBe(0);
  });

  it("reports a held control plane even if the commit count is unavailable", async () => {
    const heldReason = "the stream CONFIG is missing";
    const live = follow({
      "status.convergence": create(ConvergenceResponseSchema, { heldReason }),
    });
    await vi.waitFor(() => expect(live.held).toBe(heldReason), 5_000);
    expect(live.acceptCommand).toBe("accept-state --expect-commits N");
  });

  it("adds the commit count to the accept-state command once it is available", async () => {
    const heldReason = "the stream CONFIG is missing";
    const answers: Record<string, unknown> = {
      "status.convergence": create(ConvergenceResponseSchema, { heldReason }),
    };
    const live = follow(answers);
    await vi.waitFor(() => expect(live.held).toBe(heldReason), 5_000);
    const before = live.stamp;
    answers["config.commits"] = create(ListCommitsResponseSchema);
    await vi.waitFor(
      () => expect(live.acceptCommand).toBe("accept-state --expect-commits 0"),
      5_000,
    );
    expect(live.stamp).not.toBe(before);
  });

  it("does not show the previous commit's progress for a new commit", async () => {
    const answers: Record<string, unknown> = {
      "config.tree": headAt(1n),
      "status.convergence": create(ConvergenceResponseSchema, { rendered: true, converged: true }),
    };
    const live = follow(answers);
    const fleetView = new FleetView(live);
    const arrival = () => overviewAnswer(live, fleetView).arrival;
    await vi.waitFor(() => expect(arrival()?.progress?.done).toBe(true), 5_000);
    answers["config.tree"] = headAt(2n);
    delete answers["status.convergence"];
    await vi.waitFor(() => expect(arrival()?.sequence).toBe(2), 5_000);
    expect(arrival()?.progress).toBeUndefined();
  });

  it("reports a rollout as done if only offline hosts lack it, but not while others lag", async () => {
    const way = { rendered: true, agents: 9, acked: 7 };
    const progress = async (offline: number) => {
      const answer = create(ConvergenceResponseSchema, { ...way, offline });
      const live = follow({ "config.tree": headAt(1n), "status.convergence": answer });
      const fleetView = new FleetView(live);
      await vi.waitFor(() => expect(live.convergence.value?.sequence).toBe(1n), 5_000);
      return overviewAnswer(live, fleetView).arrival?.progress;
    };
    expect(await progress(2)).toMatchObject({ done: true, offline: 2 });
    expect(await progress(1)).toMatchObject({ done: false });
  });
});

function headAt(configSequence: bigint) {
  const commitId = Uint8Array.of(Number(configSequence));
  return create(GetTreeResponseSchema, { commit: { inputs: { configSequence, commitId } } });
}
