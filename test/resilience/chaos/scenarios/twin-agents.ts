import { eventually } from "@ringwall/testkit";
import { Fleet } from "../../../support/chaos/fleet.ts";
import type { Scenario } from "../scenario.ts";

/** Sessions that may be opened while both agents run: the second one is refused. */
const SESSIONS_LIMIT = 40;

/** Two agents claim the same workload id. */
export const twinAgents: Scenario = {
  name: "twin-agents",
  fault: "two agents with one id: the first keeps its session until it stops",
  async run(trial) {
    const { server, estate, witness, fleet, plane } = trial.deps;
    const [id = ""] = estate.agents;
    const before = await opened(plane);
    const twin = await Fleet.start({
      url: server.url,
      connections: 1,
      workloads: [id],
      witness,
      place: "twin",
    });
    try {
      await trial.load(trial.ms({ ci: 5000, full: 20_000 }));
      await trial.deps.writer.stop();
      const sessions = (await opened(plane)) - before;
      if (sessions > SESSIONS_LIMIT) throw new Error(`${sessions} sessions were opened`);
      await fleet.host.remove(id);
      const sinceMs = performance.now();
      const digest = estate.expected().get(id);
      await eventually(
        "the twin that is left is at head",
        () => witness.current(id, "twin")?.digest === digest,
        Boolean,
        60_000,
      );
      const toHeadMs = performance.now() - sinceMs;
      return { toHeadMs, note: `${sessions} sessions opened while there were two` };
    } finally {
      await twin.stop();
      await fleet.add(id);
      await trial.atHead();
    }
  },
};

async function opened(plane: { instances(name: "agent-gateway"): readonly Metered[] }) {
  const counts = await Promise.all(
    plane
      .instances("agent-gateway")
      .map((gateway) => gateway.metric("ringwall_sessions_opened_total")),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

interface Metered {
  metric(name: string): Promise<number>;
}
