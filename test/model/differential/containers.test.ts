import { effectiveWorkloads } from "@ringwall/policy";
import { HistoryGenerator } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { markersOf, membersOf } from "../../support/oracle/containers.ts";
import { after, EMPTY_STATE } from "./source-state.ts";

it("previews resolve container guests as the oracle does, in histories that reach every marker", () => {
  const states = new Set<string | undefined>();
  for (let seed = 1; seed <= 40; seed += 1) {
    const history = new HistoryGenerator(seed, { containers: true });
    let state = history.begin().reduce(after, EMPTY_STATE);
    for (let step = 0; step < 15; step += 1) {
      state = after(state, history.next());
      const { configuration, workloads } = state;
      const members = membersOf(configuration, workloads.values());
      const view = ({ workload, labels, mode, outbounds }: (typeof members)[number]) => {
        return { labels, mode, outbounds, presence: workload.presence, rows: workload.rows };
      };
      const resolved = effectiveWorkloads(configuration, workloads.values());
      expect(resolved.map(view), `seed ${seed}`).toEqual(members.map(view));
      for (const workload of workloads.values()) {
        for (const id of markersOf(workload, configuration, members)) states.add(id.split(":")[1]);
      }
    }
  }
  expect(states).toEqual(new Set(["admitted", "enforced", "withdrawn"]));
});
