import { type Api, BusError } from "@ringwall/bus/client";
import type { CallName } from "@ringwall/wire";
import { afterEach, describe, expect, it, vi } from "vitest";
import { CallRepeater } from "./call-repeater.ts";

const TIMEOUT = new BusError("timeout", "not answered");
const NO_RESPONDERS = new BusError("no-responders", "no service");
const refusal = (code: string, message = code) => ({ error: { code, message } });
const conflict = (isOtherRequest: boolean) => ({
  result: { case: "conflict", value: { isOtherRequest } },
});

/** Calls `verb` on a control plane that gives these outcomes in turn, and then repeats the last. */
function run(verb: CallName, outcomes: readonly object[], signal = new AbortController().signal) {
  const requests: object[] = [];
  const call = async (_verb: string, request: object) => {
    const outcome = outcomes[requests.push(request) - 1] ?? outcomes.at(-1);
    if (outcome instanceof Error) throw outcome;
    return outcome;
  };
  // The outcomes have only the fields that the repeater reads.
  const repeater = new CallRepeater({ call: call as Api["call"], note: () => undefined, signal });
  return { requests, answer: repeater.call(verb, {}, {}) };
}

afterEach(() => vi.restoreAllMocks());

describe("the CLI on a cluster", () => {
  it("repeats a commit with one request id", async () => {
    const stored = { result: { case: "accepted" } };
    const unavailable = { result: { case: "error", value: refusal("unavailable").error } };
    const { requests, answer } = run("config.commit", [TIMEOUT, unavailable, stored]);
    expect(await answer).toBe(stored);
    expect(requests[0]).toEqual({ requestId: expect.objectContaining({ length: 16 }) });
    expect(requests).toEqual([requests[0], requests[0], requests[0]]);
  });

  it("does not repeat a call that asks for one attempt", async () => {
    const call = vi.fn().mockRejectedValue(NO_RESPONDERS);
    const { signal } = new AbortController();
    const repeater = new CallRepeater({ call, note: () => undefined, signal });
    await expect(repeater.call("workload.list", {}, { once: true })).rejects.toBe(NO_RESPONDERS);
    expect(call).toHaveBeenCalledOnce();
  });

  it("reports a conflict after a lost answer only if another request has won", async () => {
    expect(await run("config.commit", [conflict(false)]).answer).toEqual(conflict(false));
    expect(await run("config.commit", [TIMEOUT, conflict(true)]).answer).toEqual(conflict(true));
    const { answer } = run("config.commit", [TIMEOUT, conflict(false)]);
    await expect(answer).rejects.toThrow("a new commit may be this one");
  });

  it.each(["config.accept", "lease.lift"] as const)(
    "repeats %s only if no service has acted on it",
    async (verb) => {
      const { requests, answer } = run(verb, [NO_RESPONDERS, refusal("stale-request"), TIMEOUT]);
      await expect(answer).rejects.toBe(TIMEOUT);
      expect(requests).toHaveLength(3);
    },
  );

  it.each([
    ["workload.admit", refusal("held")],
    ["workload.admit", { error: { code: "unavailable", message: "no room", isStoreFull: true } }],
    ["token.create", new BusError("denied", "no permission")],
    ["flow.list", NO_RESPONDERS],
  ] as const)("does not repeat %s after a lasting failure", async (verb, outcome) => {
    const { requests, answer } = run(verb, [outcome]);
    expect(await answer.catch((error: unknown) => error)).toBe(outcome);
    expect(requests).toHaveLength(1);
  });

  it("gives up at its deadline, and says that an attempt was not answered", async () => {
    const { requests, answer } = run("agent.revoke", [TIMEOUT, NO_RESPONDERS]);
    const startMs = performance.now();
    vi.spyOn(performance, "now").mockImplementation(() => startMs + requests.length * 20_000);
    await expect(answer).rejects.toMatchObject({ code: "timeout" });
    expect(requests).toHaveLength(3);
  });

  it("sends nothing more after Ctrl-C", async () => {
    const { requests, answer } = run("config.commit", [TIMEOUT], AbortSignal.abort());
    await expect(answer).rejects.toBe(TIMEOUT);
    expect(requests).toHaveLength(1);
  });
});
