/**
 * The Compose suite: runs scenario.ts and upgrade.ts as a separate Compose project, and removes it. The image
 * and its build cache stay. Prints `N passed, M failed` last. Without a Docker engine it skips and
 * prints the reason.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { type ContainerRuntimeClient, getContainerRuntimeClient } from "testcontainers";
import { ROOT } from "../../support/plane/paths.ts";
import { IS_FULL_TIER } from "../../support/tier.ts";
import { readBlocks } from "./documented.ts";
import { runOnLaptop } from "./laptop.ts";
import { ContainerPlane } from "./plane.ts";
import { runScenario } from "./scenario.ts";
import { runUpgrade } from "./upgrade.ts";
import { IMAGE, PROJECT, Workstation } from "./workstation.ts";

const LOG_LINES = 30;

let passed = 0;
let failed = 0;

/**
 * Runs one check and returns whether it passed. A string from `work` is printed after the duration.
 */
async function check(name: string, work: () => Promise<unknown>): Promise<boolean> {
  const began = performance.now();
  const seconds = () => `${((performance.now() - began) / 1000).toFixed(1)} s`;
  try {
    const result = await work();
    const detail = typeof result === "string" ? result : "";
    passed += 1;
    process.stdout.write(`ok    ${name} (${seconds()}${detail})\n`);
    return true;
  } catch (error) {
    failed += 1;
    const reason = error instanceof Error ? error.message : String(error);
    process.stdout.write(
      `FAIL  ${name} (${seconds()})\n      ${reason.replaceAll("\n", "\n      ")}\n`,
    );
    return false;
  }
}

async function reportImage({ container }: ContainerRuntimeClient): Promise<void> {
  const [image = 0, base = 0] = await Promise.all(
    [IMAGE, "node:24-trixie-slim"].map(async (tag) => {
      const { Size: bytes } = await container.dockerode.getImage(tag).inspect();
      return bytes / 1e6;
    }),
  );
  const own = (image - base).toFixed(1);
  process.stdout.write(
    `      image: ${image.toFixed(0)} MB, of which ${own} MB above node:24-trixie-slim\n`,
  );
}

/** Returns a Docker client if Docker and Compose are available, or the reason why not. */
async function findEngine(): Promise<ContainerRuntimeClient | string> {
  try {
    const client = await getContainerRuntimeClient();
    await promisify(execFile)("docker", ["compose", "version"]);
    return client;
  } catch (error) {
    return `no Docker engine with Compose answers: ${error instanceof Error ? error.message : String(error)}`;
  }
}

async function main(): Promise<void> {
  const client = await findEngine();
  if (typeof client === "string") {
    process.stdout.write(`skipped: ${client}\n0 passed, 0 failed, 1 skipped\n`);
    return;
  }
  await using workstation = await Workstation.create();
  const plane = new ContainerPlane(client, {
    root: ROOT,
    project: PROJECT,
    variables: workstation.variables,
  });
  await plane.down();
  // `up` builds only a missing image, and an existing one may be from other sources.
  await workstation.run(
    `! docker image inspect ${IMAGE} || docker image rm --force --no-prune ${IMAGE}`,
  );
  const checkAndReport = async (name: string, work: () => Promise<unknown>) => {
    const hasPassed = await check(name, work);
    if (!hasPassed && failed === 1) await reportContainers(plane, workstation);
    return hasPassed;
  };
  try {
    const deps = { plane, workstation, check: checkAndReport };
    await runScenario(deps);
    if (IS_FULL_TIER && passed > 0) await runUpgrade(deps);
    if (IS_FULL_TIER) await runOnLaptop(deps);
    if (failed === 0) await reportImage(client);
  } finally {
    await check("down -v leaves nothing", async () => {
      await workstation.run(readBlocks("remove"));
      const left = await plane.leftovers();
      if (left.length > 0) throw new Error(`left behind: ${left.join(", ")}`);
    });
  }
  process.stdout.write(`${passed} passed, ${failed} failed\n`);
  process.exitCode = failed === 0 ? 0 : 1;
}

/** Prints the state and the log of each failing container, or of all if none is failing. */
async function reportContainers(plane: ContainerPlane, workstation: Workstation): Promise<void> {
  const states = await plane.states();
  const failing = states.filter(({ problem }) => problem !== "");
  for (const { id, name, problem } of failing.length > 0 ? failing : states) {
    const log = await workstation.run(`docker logs --tail ${LOG_LINES} ${id} 2>&1 | cut -c 1-500`);
    process.stdout.write(`--- ${name}: ${problem || "ok"}\n${log}`);
  }
  // Testcontainers removes the containers when its `up` fails.
  if (states.length === 0) process.stdout.write(workstation.log);
}

await main();
