import { create } from "@bufbuild/protobuf";
import { AgentRuntime, type BackendResult, natsTransport } from "@ringwall/agent";
import { MemoryBackend, MemoryStore } from "@ringwall/agent/testing";
import { type Bus, connectBus } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { AGENT_KEY, accessTo, eventually } from "@ringwall/testkit";
import { InventoryReportSchema } from "@ringwall/wire";
import type { Operator } from "../plane/operator.ts";
import type { ServiceProcess } from "../plane/service-process.ts";
import { document } from "./estate.ts";

const KNOWN = 50;
const UNKNOWN = 50;
const DEADLINE_MS = 60_000;

/** A backend that rejects every policy. */
class RefusingBackend extends MemoryBackend {
  #refused: () => void;

  constructor(refused: () => void) {
    super();
    this.#refused = refused;
  }

  override install(): Promise<BackendResult> {
    this.#refused();
    return Promise.resolve({ ok: false, detail: "the test refuses everything" });
  }

  override check(): Promise<BackendResult> {
    return this.install();
  }
}

/**
 * Generates session churn in batches of 100 agents. Half are unregistered and are refused by the
 * gateway, and half refuse the policy they receive. All then disappear without notice.
 */
export class Cycler {
  readonly #bus: Bus;
  readonly #operator: Operator;
  readonly #runtime: AgentRuntime;
  #cycles = 0;
  #refusals = 0;

  constructor(bus: Bus, operator: Operator, runtime: AgentRuntime) {
    this.#bus = bus;
    this.#operator = operator;
    this.#runtime = runtime;
  }

  /** Number of policies that the agents have refused. */
  get refusals(): number {
    return this.#refusals;
  }

  /** Runs at least `cycles` sessions, in whole batches. */
  async run(cycles: number): Promise<void> {
    const until = this.#cycles + cycles;
    while (this.#cycles < until) await this.#batch();
  }

  /**
   * Waits until the gateways hold no more than `others` sessions, those of the permanent agents.
   */
  async forgotten(gateways: readonly ServiceProcess[], others: number): Promise<void> {
    await eventually(
      "the gateways have forgotten those that are gone",
      async () => {
        const counts = await Promise.all(gateways.map((each) => each.metric("ringwall_agents")));
        return counts.reduce((sum, count) => sum + count, 0);
      },
      (sessions) => sessions <= others,
      DEADLINE_MS,
    );
  }

  async stop(): Promise<void> {
    await this.#runtime.stop();
    await this.#bus.close();
  }

  async #batch(): Promise<void> {
    // Commit a new body, because gateways do not resend one that was refused.
    await commitBody(this.#operator, this.#cycles);
    const refusing = new Set<string>();
    const known = Array.from({ length: KNOWN }, (_, index) => `x-${index}`);
    const unknown = Array.from({ length: UNKNOWN }, (_, index) => `u-${this.#cycles + index}`);
    for (const workload of [...known, ...unknown]) {
      const backend = new RefusingBackend(() => {
        this.#refusals += 1;
        refusing.add(workload);
      });
      const inventory = create(InventoryReportSchema, { addresses: ["10.207.0.1"] });
      await this.#runtime.add({ workload, store: new MemoryStore(), backend, inventory });
    }
    await eventually(
      "every agent has refused or was refused",
      () => known.every((id) => refusing.has(id)) && this.#runtime.statuses().every(isOpen),
      Boolean,
      DEADLINE_MS,
    );
    await Promise.all([...known, ...unknown].map((workload) => this.#runtime.remove(workload)));
    this.#cycles += KNOWN + UNKNOWN;
  }
}

/** Registers the workloads whose agents refuse policies, and returns a connected `Cycler`. */
export async function startCycler(url: string, operator: Operator): Promise<Cycler> {
  const bus = await connectBus({ ...(await accessTo(url, "agents")), name: "chaos-cycles" });
  const subjects = names();
  const runtime = new AgentRuntime({
    agentVersion: "chaos",
    subjects: (workload) => subjects.agent(AGENT_KEY, workload),
  });
  runtime.open([natsTransport(bus.nc)]);
  await commitBody(operator, -1);
  await operator.reportAll(
    Array.from({ length: KNOWN }, (_, index) => ({
      id: `x-${index}`,
      labels: { app: "cycles" },
      addresses: [`10.205.0.${index}`],
    })),
  );
  return new Cycler(bus, operator, runtime);
}

async function commitBody(operator: Operator, number: number): Promise<void> {
  const [high, low] = [((number + 1) >> 8) & 255, (number + 1) & 255];
  const peers = [{ cidr: `10.206.${high}.${low}/32` }];
  const rules = [{ name: "in", peers, entries: [{ protocol: "tcp", ports: ["1"] }] }];
  const body = { kind: "Ruleset", scope: { app: ["cycles"] }, rules };
  await operator.commit([document("ruleset", "cycles", body)], `cycle ${number}`);
}

function isOpen({ phase }: { readonly phase: string }): boolean {
  return phase === "open";
}
