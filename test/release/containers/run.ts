/**
 * `.ci/run containers` builds the image and starts deploy/docker-compose.yml as a separate project. It
 * checks that every agent is SYNCED, that connections between containers are allowed or denied as
 * declared, that the system survives killing any service or instance, and that nothing is left
 * behind. Prints `N passed, M failed` last. Without a Docker engine it skips and prints the reason.
 */
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { freePort } from "@ringwall/testkit";
import { type ContainerRuntimeClient, getContainerRuntimeClient } from "testcontainers";
import { type Attempt, connectFrom, listenIn } from "./connection.ts";
import { FAILURES, tryFailure } from "./failures.ts";
import { Operator } from "./operator.ts";
import { ContainerPlane } from "./plane.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const PROJECT = "ringwall-containers";
const IMAGE = "ringwall:containers";
const FLEET = "172.30.79";
const AGENTS = 4;
const SYNCED_MS = 60_000;

/** Source, destination, port and the outcome expected under the example's rules. */
const CONNECTIONS: readonly (readonly [string, string, number, Attempt])[] = [
  ["api-1", "db-1", 5432, "open"],
  ["web-1", "api-1", 8080, "open"],
  ["bastion-1", "db-1", 22, "open"],
  ["web-1", "db-1", 5432, "silent"],
  ["api-1", "db-1", 22, "silent"],
  ["db-1", "api-1", 8080, "silent"],
];
const ADDRESSES: Readonly<Record<string, string>> = {
  "web-1": `${FLEET}.11`,
  "api-1": `${FLEET}.12`,
  "db-1": `${FLEET}.13`,
  "bastion-1": `${FLEET}.14`,
};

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
  const natsPort = await freePort();
  const plane = new ContainerPlane(client, {
    root: ROOT,
    project: PROJECT,
    image: IMAGE,
    natsPort,
    fleet: FLEET,
  });
  const directory = await mkdtemp(join(tmpdir(), "ringwall-containers-"));
  const admin = join(directory, "admin");
  const url = `nats://127.0.0.1:${natsPort}`;
  const operator = new Operator(["--context", admin, "--nats-url", url]);
  await plane.down();
  try {
    if (await check("the image is built, and everything comes up healthy", () => plane.up())) {
      await reportImage(client);
      await check("an admin's keys are had as the quickstart says", () =>
        plane.copyOut("keys:/etc/ringwall/keys/admin", admin),
      );
      await tryAll(plane, operator);
      if (failed > 0) process.stdout.write(`${await plane.logs()}\n`);
    }
  } finally {
    await check("down -v leaves nothing", async () => {
      await plane.down();
      const left = await plane.leftovers();
      if (left.length > 0) throw new Error(`left behind: ${left.join(", ")}`);
    });
    await client.container.dockerode.getImage(IMAGE).remove({ force: true });
    await rm(directory, { recursive: true, force: true });
  }
  process.stdout.write(`${passed} passed, ${failed} failed\n`);
  process.exitCode = failed === 0 ? 0 : 1;
}

async function tryAll(plane: ContainerPlane, operator: Operator): Promise<void> {
  await check("ringwall from the host sees every agent SYNCED", () =>
    operator.allSynced(AGENTS, SYNCED_MS),
  );
  const listen = () => listenIn(plane, "db-1", [5432, 22]);
  // The agents themselves listen on 8080.
  await listen();
  for (const [from, to, port, wanted] of CONNECTIONS) {
    await check(`${from} → ${to}:${port} is ${wanted}`, async () => {
      const attempt = await connectFrom(plane, from, ADDRESSES[to] ?? "", port);
      if (attempt !== wanted) throw new Error(`it is ${attempt}`);
    });
  }
  const scene = { plane, operator, dbAddress: ADDRESSES["db-1"] ?? "", listen };
  let allowed = false;
  for (const failure of FAILURES) {
    allowed = !allowed;
    await check(`${failure.name} killed, then an apply: converges`, () =>
      tryFailure(scene, failure, allowed),
    );
  }
  await check("every agent is SYNCED in the end", () => operator.allSynced(AGENTS, SYNCED_MS));
}

await main();
