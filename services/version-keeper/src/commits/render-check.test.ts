import { expect, it } from "vitest";
import { RenderCheck } from "./render-check.ts";
import { EMPTY_CONFIGURATION } from "./tree-validation.ts";

/** Returns the result of a task that only yields to the mailbox, and how often it did. */
function finish(task) {
  for (let slices = 0; ; slices += 1) {
    const { done, value } = task.next();
    if (done) return { findings: value, slices };
  }
}

it("a quarantine does not wait for the first render of a large fleet", () => {
  const workloads = Array.from({ length: 5001 }, (_, at) => ({
    id: `web-${at}`,
    labels: {},
    addresses: [],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: false,
  }));
  const answer = (value) => ({
    [Symbol.iterator]: () => ({ next: () => ({ done: true, value }) }),
  });
  const check = new RenderCheck({ merge: answer, workloads: () => answer(workloads) });
  const after = { configuration: EMPTY_CONFIGURATION, sources: new Map() };
  const run = (isQuarantine) => finish(check.findings(after, EMPTY_CONFIGURATION, isQuarantine));
  expect(run(true)).toMatchObject({ slices: 0, findings: [{ rule: "limit", warning: true }] });
  expect(run(false).slices).toBeGreaterThan(0);
  expect(run(true).findings).toEqual([]);
});
