import { expectConnection } from "./connection.ts";
import type { Operator } from "./operator.ts";
import type { ContainerPlane, Instance } from "./plane.ts";

/** A test case: which containers are killed, and when they restart. */
export interface Failure {
  readonly name: string;
  readonly service: string;
  /** Number of instances to kill, starting with the first. */
  readonly instances: number;
  /**
   * When the containers restart. `never`: only after the check, so the others must carry on alone.
   * `before`: before the commit, which could not be handled otherwise. `during`: while the CLI
   * waits for convergence.
   */
  readonly back: "never" | "before" | "during";
}

/**
 * Kills one instance of each service, all instances of each replicated service, NATS, and one
 * agent.
 */
export const FAILURES: readonly Failure[] = [
  { name: "one renderer", service: "renderer", instances: 1, back: "never" },
  { name: "one version-keeper", service: "version-keeper", instances: 1, back: "never" },
  { name: "one agent-gateway", service: "agent-gateway", instances: 1, back: "never" },
  { name: "the registrar", service: "registrar", instances: 1, back: "never" },
  { name: "every renderer", service: "renderer", instances: 2, back: "during" },
  { name: "every version-keeper", service: "version-keeper", instances: 2, back: "before" },
  { name: "every agent-gateway", service: "agent-gateway", instances: 2, back: "before" },
  { name: "NATS", service: "nats", instances: 1, back: "before" },
  { name: "the agent of db-1", service: "db-1", instances: 1, back: "before" },
];

/** The fixture that failures are injected into. */
export interface Scene {
  readonly plane: ContainerPlane;
  readonly operator: Operator;
  /** Restarts the listeners in db-1's container, which end when the container is killed. */
  readonly listen: () => Promise<void>;
}

/**
 * Kills containers, applies a change, checks it with a real connection and restarts the containers.
 * Returns the timings as text.
 */
export async function tryFailure(
  scene: Scene,
  failure: Failure,
  allowed: boolean,
): Promise<string> {
  let beganMs = performance.now();
  const seconds = () => {
    const tookMs = performance.now() - beganMs;
    beganMs += tookMs;
    return `${(tookMs / 1000).toFixed(1)} s`;
  };
  const times: string[] = [];
  const { plane, operator } = scene;
  const { service, instances, back } = failure;
  const killed = Array.from({ length: instances }, (_, at) => ({ service, instance: at + 1 }));
  await Promise.all(killed.map((each) => plane.kill(each)));
  try {
    if (back === "before") await restore(scene, killed);
    times.push(`killed ${seconds()}`);
    const applied = operator.webMayQuery(allowed);
    await Promise.all([applied, ...(back === "during" ? [restore(scene, killed)] : [])]);
    times.push(`converged ${seconds()}`);
    await expectConnection(plane, ["web-1", "db-1", 5432, allowed ? "open" : "dropped"]);
  } finally {
    await restore(scene, killed);
  }
  return [...times, `all back ${seconds()}`].join(", ");
}

/** Restarts the killed containers and empties `killed`, so a second call does nothing. */
async function restore({ plane, listen }: Scene, killed: Instance[]): Promise<void> {
  const back = killed.splice(0);
  await Promise.all(back.map((each) => plane.restart(each)));
  if (back.some(({ service }) => service === "db-1")) await listen();
}
