import { DEFAULT_CHECK_TIMING } from "@ringwall/endpointmeta";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { CheckState, FLAP_WINDOW_MS, MAX_DELAY_MS, type Verdict } from "./check-state.ts";

const INTERVAL_MS = DEFAULT_CHECK_TIMING.intervalMs;
const PROBES_AN_HOUR = 3_600_000 / INTERVAL_MS;
const SIGNS: Record<Verdict, string> = {
  undecided: "?",
  passing: "+",
  flapping: "~",
  failing: "-",
};
const PROBES = {
  "+": undefined,
  "-": { reason: "refused", isAnswer: false },
  "!": { reason: "HTTP status 503", isAnswer: true },
};
type Probe = keyof typeof PROBES;

/** One address on a virtual clock. */
class Address {
  readonly state: CheckState;
  nowMs = 0;

  constructor(counts = DEFAULT_CHECK_TIMING, start: "undecided" | "failing" = "undecided") {
    this.state = new CheckState(counts, start);
  }

  /** Makes the probes, and returns the sign of the verdict after each. */
  follow(probes: string, intervalMs = INTERVAL_MS): string {
    return probes.replaceAll(/./g, (sign) => {
      this.nowMs += intervalMs;
      this.state.record(PROBES[sign as Probe], this.nowMs);
      return SIGNS[this.state.verdict];
    });
  }
}

const timing = fc.record({
  failures: fc.integer({ min: 1, max: 30 }),
  successes: fc.integer({ min: 1, max: 10 }),
  intervalMs: fc.constantFrom(500, 2000, 60_000),
  timeoutMs: fc.constant(1500),
});
const run = fc.tuple(fc.constantFrom("+", "+", "-", "!"), fc.integer({ min: 1, max: 40 }));
const history = fc
  .array(run, { maxLength: 60, size: "max" })
  .map((runs) => runs.map(([sign, length]) => sign.repeat(length)).join(""));

it("passes after two successes, fails after three failures in a row, and is undecided until either", () => {
  expect(new Address().follow("+-++--+---++")).toBe("???++++++--+");
  expect(new Address().follow("--+---")).toBe("?????-");
  expect(new Address(DEFAULT_CHECK_TIMING, "failing").follow("+-++")).toBe("---+");
});

it("passes, flapping or not, exactly when the successes were the last to reach their count", async () => {
  await fc.assert(
    fc.property(timing, history, (counts, probes) => {
      const address = new Address(counts);
      let expected = "?";
      for (const [at, sign] of [...probes].entries()) {
        const last = (count: number) => probes.slice(Math.max(0, at + 1 - count), at + 1);
        if (last(counts.successes) === "+".repeat(counts.successes)) expected = "+";
        if (last(counts.failures).replaceAll("!", "-") === "-".repeat(counts.failures))
          expected = "-";
        const verdict = address.follow(sign, counts.intervalMs).replace("~", "+");
        if (verdict !== expected) expect({ at, verdict }).toEqual({ at, verdict: expected });
        if ((address.state.reason === "") !== (expected === "+")) expect.fail(`reason at ${at}`);
      }
    }),
  );
});

it("forgets any flapping within ten minutes, whether it passes or fails meanwhile", async () => {
  await fc.assert(
    fc.property(timing, history, fc.constantFrom("+", "-", "!"), (counts, probes, quiet) => {
      const address = new Address(counts);
      const follow = (signs: string) => address.follow(signs, counts.intervalMs);
      follow(probes + quiet.repeat(30 + FLAP_WINDOW_MS / counts.intervalMs));
      expect(follow("-".repeat(counts.failures) + "+".repeat(counts.successes)).at(-1)).toBe("+");
    }),
  );
});

it("damps for at most five minutes", async () => {
  await fc.assert(
    fc.property(timing, history, (counts, probes) => {
      const successes = "+".repeat(counts.successes + MAX_DELAY_MS / counts.intervalMs);
      expect(new Address(counts).follow(probes + successes, counts.intervalMs).at(-1)).toBe("+");
    }),
  );
});

it("is in doubt from a wrong answer or three missing ones, until the successes reach their count", async () => {
  await fc.assert(
    fc.property(timing, history, (counts, probes) => {
      const address = new Address(counts);
      address.follow(probes, counts.intervalMs);
      const since = probes.slice(Math.max(0, probes.lastIndexOf("+".repeat(counts.successes))));
      expect(address.state.isDoubted).toBe(/!|---/.test(since));
    }),
  );
});

it("doubles the delay with each failure", () => {
  const address = new Address();
  expect(address.follow("++---++---++++---++++++")).toBe("?+++--+++--~~+++--~~~~+");
});

it("bounds how often an address becomes healthy if it then fails at once", () => {
  const address = new Address();
  const verdicts = Array.from({ length: PROBES_AN_HOUR }, () =>
    address.follow(address.state.verdict === "passing" ? "-" : "+"),
  );
  expect(verdicts.join("").match(/[^+]\+/g)?.length).toBeLessThanOrEqual(45);
});

it("changes a reason that keeps changing at most once a minute", () => {
  const state = new CheckState(DEFAULT_CHECK_TIMING, "failing");
  const reasons = Array.from({ length: PROBES_AN_HOUR }, (_, at) => {
    state.record({ reason: `status ${at}`, isAnswer: true }, at * INTERVAL_MS);
    return state.reason;
  });
  expect(new Set(reasons).size).toBe(60);
});
