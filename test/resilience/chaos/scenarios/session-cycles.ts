import { type Cycler, startCycler } from "../../../support/chaos/cycler.ts";
import type { Scenario } from "../scenario.ts";
import type { Trial } from "../trial.ts";

/** Number of rounds. The gateways' heaps are measured after each. */
const ROUNDS = 3;
/** Session cycles per round. */
const CYCLES = { ci: 600, full: 3400 } as const;
/**
 * Cycles before the first measurement, so that bounded caches are full. Every 100 cycles make a
 * commit, and gateways remember which workloads the latest ones changed.
 */
const WARM_UP = 6000;
const HEARTBEAT_MS = 2000;
/**
 * Heap growth per cycle that is tolerated as noise. A leaked session takes about 1 KiB in every
 * round, whereas filling caches and uncollected garbage do not grow in every round.
 */
const BYTES_PER_CYCLE = 768;
const LOOKS = 3;
const BETWEEN_LOOKS_MS = 500;
/**
 * Tolerance for short-lived subscriptions and consumers. A leak of one per cycle adds over 1,000.
 */
const PASSING = 8;

interface Look {
  readonly heap: number;
  readonly subscriptions: number;
  readonly consumers: number;
}

/** Leak test: agents repeatedly connect, are refused or refuse their policy, and disappear. */
export const sessionCycles: Scenario = {
  name: "session-cycles",
  fault: "connect, refuse, disconnect: heap, subscriptions and consumers stay as they are",
  ground: "fresh",
  settings: { "agent-gateway": { args: ["--heartbeat-ms", String(HEARTBEAT_MS)] } },
  async run(trial) {
    const { size, server, plane } = trial.deps;
    const cycler = await startCycler(server.url, plane.operator);
    try {
      await cycler.run(WARM_UP);
      const looks = [await look(trial, cycler)];
      for (let round = 0; round < ROUNDS; round += 1) {
        await cycler.run(CYCLES[size]);
        looks.push(await look(trial, cycler));
      }
      const note = [
        `${ROUNDS * CYCLES[size]} cycles, ${cycler.refusals} refusals`,
        `heap ${looks.map(({ heap }) => kib(heap)).join(" -> ")} KiB`,
        `subscriptions ${looks.map(({ subscriptions }) => subscriptions).join(" -> ")}`,
        `consumers ${looks.map(({ consumers }) => consumers).join(" -> ")}`,
      ].join(", ");
      if (!isFlat(looks, CYCLES[size])) throw new Error(note);
      return { toHeadMs: await trial.settle(performance.now()), note };
    } finally {
      await cycler.stop();
    }
  },
};

/** True if heap, subscriptions and consumers show no leak. */
function isFlat(looks: readonly Look[], cycles: number): boolean {
  const growths = looks.slice(1).map((look, index) => look.heap - (looks[index]?.heap ?? 0));
  const [first, last] = [looks[0], looks.at(-1)];
  if (first === undefined || last === undefined) return false;
  return (
    Math.min(...growths) < cycles * BYTES_PER_CYCLE &&
    last.subscriptions <= first.subscriptions + PASSING &&
    last.consumers <= first.consumers + PASSING
  );
}

/**
 * Waits for the cycled sessions to expire, then measures both gateways' heaps and the server's
 * subscriptions and consumers.
 */
async function look(trial: Trial, cycler: Cycler): Promise<Look> {
  const { plane, estate } = trial.deps;
  const gateways = plane.instances("agent-gateway");
  await cycler.forgotten(gateways, estate.agents.length);
  let heap = Number.POSITIVE_INFINITY;
  for (let index = 0; index < LOOKS; index += 1) {
    await trial.pass(BETWEEN_LOOKS_MS);
    const memories = await Promise.all(gateways.map((gateway) => gateway.memory()));
    // Take the minimum, to exclude buffers of writes in flight.
    heap = Math.min(
      heap,
      memories.reduce((sum, { heapUsed, external }) => sum + heapUsed + external, 0),
    );
  }
  let consumers = 0;
  for await (const { state } of plane.bus.jsm.streams.list()) consumers += state.consumer_count;
  return {
    heap,
    subscriptions: await trial.subscriptions(),
    consumers,
  };
}

function kib(bytes: number): number {
  return Math.round(bytes / 1024);
}
