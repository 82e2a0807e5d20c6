import type { Bus } from "@ringwall/bus";
import { percentiles } from "../../support/timing.ts";
import { PUSH } from "./host-work.ts";
import { type Plain, plainSubjects } from "./protocol.ts";
import type { Spread } from "./spread.ts";

/**
 * Measures the lower bound for any control plane: one core NATS message to each agent and one
 * reply, over the same server and connections.
 */
export async function plainRound(bus: Bus, agents: number, plain: Plain): Promise<Spread> {
  const times: number[] = [];
  const all = Promise.withResolvers<void>();
  const begun = performance.now();
  const answers = bus.nc.subscribe(plainSubjects(plain, "*").up, {
    callback: () => {
      times.push(performance.now() - begun);
      if (times.length === agents) all.resolve();
    },
  });
  for (let index = 0; index < agents; index += 1) {
    bus.nc.publish(plainSubjects(plain, index).down, PUSH);
  }
  await all.promise;
  answers.unsubscribe();
  return { ...percentiles(times), min: times[0] ?? 0, max: times.at(-1) ?? 0 };
}
