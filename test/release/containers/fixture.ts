import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { getContainerRuntimeClient } from "testcontainers";
import { afterAll, afterEach, beforeAll, beforeEach } from "vitest";
import { ROOT } from "../../support/plane/paths.ts";
import { ContainerPlane } from "./plane.ts";
import { PROJECT, Workstation } from "./workstation.ts";

const LOG_LINES = 30;

/** A Compose project, and the terminals that run commands in it. */
export interface Compose {
  readonly plane: ContainerPlane;
  readonly workstation: Workstation;
}

/**
 * Gives the tests of a file an empty Compose project, and removes it after them. Prints the containers'
 * logs after a failure. Skips the tests if there is no Docker engine.
 */
export async function useCompose(): Promise<Compose> {
  const workstation = await Workstation.create();
  const { variables } = workstation;
  const plane = new ContainerPlane({ root: ROOT, project: PROJECT, variables });
  const obstacle = await findObstacle();
  if (obstacle === undefined) {
    beforeAll(() => plane.down());
    afterEach(async ({ task }) => {
      if (task.result?.state === "fail") await reportContainers({ plane, workstation });
    });
  } else {
    beforeEach(({ skip }) => skip(obstacle));
  }
  afterAll(async () => {
    await workstation[Symbol.asyncDispose]();
    if (obstacle === undefined) await plane.down();
  });
  return { plane, workstation };
}

/** Returns the reason why Docker or Compose is unavailable, or undefined if both answer. */
async function findObstacle(): Promise<string | undefined> {
  try {
    await getContainerRuntimeClient();
    await promisify(execFile)("docker", ["compose", "version"]);
    return undefined;
  } catch (error) {
    return `no Docker engine with Compose answers: ${error instanceof Error ? error.message : String(error)}`;
  }
}

/** Prints the state and the log of each failing container, or of all if none is failing. */
async function reportContainers({ plane, workstation }: Compose): Promise<void> {
  const states = await plane.states();
  const failing = states.filter(({ problem }) => problem !== "");
  for (const { id, name, problem } of failing.length > 0 ? failing : states) {
    const log = await workstation.run(`docker logs --tail ${LOG_LINES} ${id} 2>&1 | cut -c 1-500`);
    process.stdout.write(`--- ${name}: ${problem || "ok"}\n${log}`);
  }
  // Testcontainers removes the containers when its `up` fails.
  if (states.length === 0) process.stdout.write(workstation.log);
}
