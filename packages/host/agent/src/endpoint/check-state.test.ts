import { expect, it } from "vitest";
import { CheckState, PROBE_INTERVAL_MS } from "./check-state.ts";

const PROBES_AN_HOUR = 3_600_000 / PROBE_INTERVAL_MS;

/** Takes `+` for a success and `-` for a failure, and returns the state after each in the same signs. */
function follow(state: CheckState, probes: string): string {
  return probes.replaceAll(/./g, (sign) => {
    state.record(sign === "+" ? undefined : "refused");
    return state.failure === undefined ? "+" : "-";
  });
}

it("starts as failing, passes after two successes, and fails after three failures in a row", () => {
  expect(follow(new CheckState(), "+-++--+---++")).toBe("---++++++--+");
});

it("bounds the changes of an address that fails as soon as it has passed", () => {
  const state = new CheckState();
  const changesInAnHour = () =>
    Array.from({ length: PROBES_AN_HOUR }).filter(() =>
      state.record(state.failure ? undefined : "refused"),
    ).length;
  expect(changesInAnHour()).toBeLessThanOrEqual(36);
  expect(changesInAnHour()).toBeLessThanOrEqual(24);
  expect(state.failure).toContain("it flaps, so it must pass for 300 s");
});

it("forgets the flapping after ten stable minutes", () => {
  const state = new CheckState();
  expect(follow(state, "++---++---++++")).toBe("-+++--+++----+");
  follow(state, "+".repeat(300));
  expect(follow(state, "---++")).toBe("++--+");
});

it("reports a reason that keeps changing at most once a minute", () => {
  const state = new CheckState();
  const changes = Array.from({ length: PROBES_AN_HOUR }).filter((_, at) =>
    state.record(`status ${at}`),
  );
  expect(changes.length).toBeLessThanOrEqual(60);
});
