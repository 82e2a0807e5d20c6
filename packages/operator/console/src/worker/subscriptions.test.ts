import { OperatorError } from "@ringwall/basics";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { FromWorker, QueryName } from "../shared/queries.ts";
import { type QueryHandler, Subscriptions } from "./subscriptions.ts";

const SILENT = new OperatorError("transport", "nobody answers");

/**
 * Subscribes to commits. Each request returns the next of `answers`, or throws it if it is an
 * error.
 */
function ask(answers: unknown[]) {
  const told: unknown[] = [];
  const state = { stamp: "1" as string | undefined, asked: 0 };
  const answerer: QueryHandler = {
    stamp: () => state.stamp,
    answer: async () => {
      state.asked += 1;
      const next = answers.shift();
      if (next instanceof Error) throw next;
      return next;
    },
  };
  // Only `commits` is subscribed to.
  const answerers = { commits: answerer } as unknown as Record<QueryName, QueryHandler>;
  const subscriptions = new Subscriptions(answerers, (message: FromWorker) =>
    told.push("answer" in message ? message.answer : message.problem.message),
  );
  subscriptions.open(1, "commits", {});
  return { subscriptions, state, told };
}

describe("a console subscription", () => {
  beforeEach(() => {
    vi.useFakeTimers();
  });
  afterEach(() => {
    vi.useRealTimers();
  });

  it("retries a failed request even if nothing has changed", async () => {
    const { told } = ask([SILENT, "one"]);
    await vi.waitFor(() => expect(told).toEqual(["nobody answers", "one"]), 5_000);
  });

  it("keeps its answer through one failure, but reports a second in a row", async () => {
    const { subscriptions, state, told } = ask(["one", SILENT, "two", SILENT, SILENT, "three"]);
    await vi.waitFor(() => expect(told).toEqual(["one"]));
    state.stamp = "2";
    subscriptions.changed();
    await vi.waitFor(() => expect(told).toEqual(["one", "two"]), 5_000);
    state.stamp = "3";
    subscriptions.changed();
    const all = ["one", "two", "nobody answers", "three"];
    await vi.waitFor(() => expect(told).toEqual(all), 5_000);
  });

  it("keeps its answer and sends no requests while the control plane is unreachable", async () => {
    const { subscriptions, state, told } = ask(["one", SILENT, "two"]);
    await vi.waitFor(() => expect(told).toEqual(["one"]));
    state.stamp = "2";
    subscriptions.changed();
    await vi.waitFor(() => expect(state.asked).toBe(2));
    state.stamp = undefined;
    await vi.advanceTimersByTimeAsync(5_000);
    expect([state.asked, told]).toEqual([2, ["one"]]);
    state.stamp = "2";
    subscriptions.changed();
    await vi.waitFor(() => expect(told).toEqual(["one", "two"]));
  });
});
