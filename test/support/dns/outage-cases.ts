/** DNS and known addresses work while the agent does not, and unknown addresses stay closed. */
import { eventually } from "@ringwall/testkit";
import { it } from "vitest";
import type { NameNetwork } from "./name-network.ts";

/** A network whose node runs an agent, on this kernel or in a virtual machine. */
export interface AgentOnNode {
  readonly network: NameNetwork;
  /** Starts the agent, and waits until it learns names. */
  start(): Promise<void>;
  /** After SIGTERM and SIGKILL, waits for the agent to end. */
  signal(name: "SIGTERM" | "SIGKILL" | "SIGSTOP" | "SIGCONT"): Promise<void>;
}

/** Defines the tests. The agent runs before and after each. */
export function outageCases(agent: () => AgentOnNode): void {
  it.each([
    ["is stopped", "SIGTERM"],
    ["has crashed", "SIGKILL"],
    ["hangs", "SIGSTOP"],
  ] as const)("keeps DNS and known addresses working while the agent %s", async (_, signal) => {
    const { network } = agent();
    const known = await network.awaitOpening();
    await agent().signal(signal);
    try {
      // The queue outlives a crashed agent for a moment, and a hanging one holds answers for a second.
      for (const path of signal === "SIGTERM" ? [] : network.paths()) {
        const ask = () => network.lookUpNew(path, { waitMs: 500 });
        await eventually("an answer passes", ask, ({ answers }) => answers > 0);
      }
      await network.expectClosed([
        ...(await network.expectAnswers()),
        ...(await network.expectAnswers(network.paths(), { transport: "tcp" })),
      ]);
      await network.expectOpen(known);
    } finally {
      await (signal === "SIGSTOP" ? agent().signal("SIGCONT") : agent().start());
    }
    await network.awaitLearning();
    await network.expectOpen(known);
  });
}
