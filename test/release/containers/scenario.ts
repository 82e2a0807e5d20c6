import assert from "node:assert/strict";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { matchesOutput } from "../../support/docs/examples.ts";
import { deviations } from "../../support/kernel/route-fleet.ts";
import { IS_FULL_TIER } from "../../support/tier.ts";
import { type Connection, expectConnection, listenIn } from "./connection.ts";
import { readBlocks, readExamples } from "./documented.ts";
import { FAILURES, tryFailure } from "./failures.ts";
import { Operator } from "./operator.ts";
import type { ContainerPlane } from "./plane.ts";
import { commitWithTrace, expectDocumentedTrace, FILES_WITH_RECEIVER } from "./tracing.ts";
import type { Workstation } from "./workstation.ts";

/** Dependencies of the checks. */
export interface ScenarioDeps {
  readonly plane: ContainerPlane;
  readonly workstation: Workstation;
  /** Runs and reports one check, and returns whether it passed. */
  readonly check: (name: string, work: () => Promise<unknown>) => Promise<boolean>;
}

const AGENTS = 5;
export const SYNCED_MS = 60_000;
export const CLI = "docker compose run --rm ringwall";
export const CONSOLE_URL = /http:\/\/127\.0\.0\.1:\d+\/\?token=\S+(?=\n)/;
/** Matches warnings and errors of the services, the CLI and NATS, crashes, and lines about one partition. */
const NOISE =
  /"level":"(?:warn|error|fatal)"|\| .*\b(?:[wW]arning|error)[:[]|\[(?:WRN|ERR|FTL)\]|"partition":|exited with code [1-9]/;
/** Services rightly report that an overloaded machine stalls them or the hosts, but no test fails on a time. */
const STALL = /could not renew its lease|stopped sending heartbeats/;

/** The outcomes under the example's rules. */
const CONNECTIONS: readonly Connection[] = [
  ["api-1", "db-1", 5432, "open"],
  ["web-1", "api-1", 8080, "open"],
  ["web-1", "api.shop.ringwall.internal", 8080, "open"],
  ["bastion-1", "db-1", 22, "open"],
  ["bastion-1", "web-1", 22, "refused"],
  ["web-1", "db-1", 5432, "dropped"],
  ["api-1", "db-1", 22, "dropped"],
  ["db-1", "api-1", 8080, "dropped"],
];

/** The outcomes after the README's change. */
const CHANGED_CONNECTIONS: readonly Connection[] = [
  ["api-1", "db-1", 6432, "open"],
  ["api-1", "db-1", 5432, "dropped"],
];

/** Follows the README, docs/setup/compose.md and docs/operations/tracing.md. Each part builds on the one before. */
export async function runScenario(deps: ScenarioDeps): Promise<void> {
  if (!(await checkFirstStart(deps))) return;
  await checkTour(deps);
  await checkHostAccess(deps);
  if (!(await checkSecondUp(deps))) return;
  await checkFailures(deps);
  await checkTracing(deps);
  await checkRestore(deps);
}

async function checkFirstStart({ plane, workstation, check }: ScenarioDeps): Promise<boolean> {
  const [upCommand = "", ...others] = readBlocks("start").split("\n");
  const up = await workstation.start(upCommand);
  const isUp = await check(
    "the README's command builds the image and starts everything",
    async () => {
      await up.waitFor(CONSOLE_URL);
      await plane.healthy();
    },
  );
  if (!isUp) return false;
  await check("the first start logs no warning and no line per partition", async () =>
    assertQuiet(up.output),
  );
  await check("the README's command lists the workloads", async () => {
    await untilSynced(workstation, others.join("\n"));
  });
  await check("the example's traffic shows in the flows, with its denied caller", async () => {
    const isShown = (text: string) =>
      /^web-1 +api-1 /m.test(text) && /^bastion-1 +db-1 .*no rule allows it/m.test(text);
    await eventually("the flows", () => workstation.run(`${CLI} flows`), isShown, 3 * SYNCED_MS);
  });
  await check("the printed address opens the console, which needs its token", async () => {
    const url = new URL(await up.waitFor(CONSOLE_URL));
    assert.equal((await fetch(url.origin)).status, 403);
    const [cookie = ""] = (await fetch(url)).headers.get("set-cookie")?.split(";") ?? [];
    assert.match(await (await fetch(url.origin, { headers: { cookie } })).text(), /<title>/);
  });
  await check("NATS and the console are published on loopback only", async () => {
    const addresses = (await plane.states()).flatMap(({ publishedOn }) => publishedOn);
    assert.deepEqual(addresses, ["127.0.0.1", "127.0.0.1"]);
  });
  await check("the health check fails on an error status and on a closed port", async () => {
    const run = async (command: string) =>
      (await plane.exec("console", command.split(" "))).exitCode;
    const health = "node /opt/ringwall/entrypoint.mjs health";
    assert.equal((await plane.exec("registrar", health.split(" "))).exitCode, 0);
    assert.equal(
      await run(`env RINGWALL_HTTP_PORT=${workstation.variables.RINGWALL_CONSOLE_PORT} ${health}`),
      1,
    );
    assert.equal(await run(health), 1);
  });
  return true;
}

/** Runs the documented examples, and compares their output. */
export async function checkTour({ plane, workstation, check }: ScenarioDeps): Promise<void> {
  await check("packets pass or are dropped as the example's rules say", async () => {
    await listenInDatabase(plane);
    await Promise.all(CONNECTIONS.map((each) => expectConnection(plane, each)));
  });
  await check("calls by name are split 90:10", async () => {
    await untilBothServe(workstation);
    const { output } = await plane.exec("web-1", ["call", "api.shop.ringwall.internal", "500"]);
    const counts = Array.from(output.matchAll(/(\d+) (.+)/g), ([, count, answer]) => [
      answer,
      Number(count),
    ]);
    assert.deepEqual(
      deviations(Object.fromEntries(counts), { "v1 on api-1": 0.9, "v2 on api-2": 0.1 }),
      [],
    );
  });
  for (const { command, output } of [...readExamples("tour"), ...readExamples("look")]) {
    await check(command, async () => {
      const actual = await workstation.run(command);
      assert.ok(
        matchesOutput(withoutCounts(actual), withoutCounts(output)),
        `documented:\n${output}\nactual:\n${actual}`,
      );
      if (command.includes(" start ")) await untilBothServe(workstation);
    });
  }
}

/** Repeats a listing of the workloads until all are synced. Routes follow the API's first health checks. */
export function untilSynced(workstation: Workstation, command: string): Promise<string> {
  const isSynced = (output: string) => /^5 workloads, 5 synced$/m.test(output);
  return eventually("the workloads", () => workstation.run(command), isSynced, SYNCED_MS);
}

/** The number of each answer is a matter of chance. */
function withoutCounts(output: string): string {
  return output.replaceAll(/\d+ (?=v\d on )/g, "N ");
}

/** Waits until web-1 reaches both versions, which takes a moment after a start. */
async function untilBothServe(workstation: Workstation): Promise<void> {
  const call = () =>
    workstation.run("docker compose exec web-1 call api.shop.ringwall.internal 100");
  await eventually("both versions", call, (output) => /v1 on.*v2 on/s.test(output), SYNCED_MS);
}

async function checkHostAccess({ workstation, check }: ScenarioDeps): Promise<void> {
  await check("pulled files belong to the owner of the working directory", async () => {
    const { home } = workstation;
    assert.equal((await stat(join(home, "policy/targets/prod.yaml"))).uid, (await stat(home)).uid);
  });
  await check("a CLI outside Docker works with the copied keys", async () => {
    await untilSynced(workstation, `${CLI} get workloads`);
    assert.match(await workstation.run(readBlocks("keys")), /^5 workloads, 5 synced$/m);
  });
}

function checkSecondUp({ plane, workstation, check }: ScenarioDeps): Promise<boolean> {
  return check(
    "up with deploy/docker-compose.yml keeps the containers, the tokens and the change",
    async () => {
      const readState = async () => ({
        containers: (await plane.states()).map(({ name, id }) => `${name} ${id}`),
        tokens: await workstation.run(`${CLI} token list --json`),
      });
      const before = await readState();
      await plane.up();
      assert.deepEqual(await readState(), before);
      await Promise.all(CHANGED_CONNECTIONS.map((each) => expectConnection(plane, each)));
    },
  );
}

async function checkFailures({ plane, workstation, check }: ScenarioDeps): Promise<void> {
  const url = `nats://127.0.0.1:${workstation.variables.RINGWALL_NATS_PORT}`;
  const operator = new Operator([
    "--context",
    join(workstation.home, ".ringwall-admin"),
    "--nats-url",
    url,
  ]);
  const scene = { plane, operator, listen: () => listenInDatabase(plane) };
  const failures = IS_FULL_TIER ? FAILURES : FAILURES.slice(0, 1);
  for (const [index, failure] of failures.entries()) {
    await check(`${failure.name} killed, then an apply: converges`, () =>
      tryFailure(scene, failure, index % 2 === 0),
    );
  }
  await check("every agent is SYNCED after the failures", () =>
    operator.allSynced(AGENTS, SYNCED_MS),
  );
}

async function checkTracing({ plane, workstation, check }: ScenarioDeps): Promise<void> {
  const files = `export COMPOSE_FILE=${FILES_WITH_RECEIVER}`;
  const readExports = () => workstation.run("docker compose --profile observe logs collector");
  await check(
    "the profile observe alone traces a commit in containers that already run",
    async () => {
      const before = await plane.states();
      await workstation.run(`${files}; ${readBlocks("observe")} --detach`);
      const after = (await plane.states()).map(({ id }) => id);
      assert.deepEqual(
        before.filter(({ id }) => !after.includes(id)),
        [],
      );
      await commitWithTrace(workstation, readExports);
      await expectConnection(plane, ["bastion-1", "db-1", 6432, "open"]);
      await expectDocumentedTrace(readExports);
    },
  );
  await check(
    "the tracing guide turns it off, and OTEL_SDK_DISABLED overrules the profile",
    async () => {
      const isTraced = async (variables: string) => {
        // A traced command warns, because nothing listens on this port of its container.
        const command = `OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1 ${variables} ${CLI} history 2>&1`;
        return (await workstation.run(command)).includes("cannot export traces");
      };
      assert.equal(await isTraced(""), true);
      assert.equal(await isTraced("OTEL_SDK_DISABLED=true"), false);
      await workstation.run(`${files}; ${readBlocks("unobserve")}`);
      assert.equal(await isTraced(""), false);
      assert.equal(await isTraced("OTEL_SDK_DISABLED=false"), true);
    },
  );
  await workstation.stop();
  // A killed switch cannot remove its file.
  await workstation.run(`${files}; docker compose up --detach tracing
    until docker compose exec tracing ls /run/ringwall-tracing/on; do sleep 0.2; done
    docker compose --profile observe kill tracing; docker compose --profile observe rm --stop --force tracing collector`);
  const up = await workstation.start("docker compose up");
  const isUp = await check("a restart keeps the change", async () => {
    await up.waitFor(CONSOLE_URL);
    await plane.healthy();
    await listenInDatabase(plane);
    await Promise.all(CHANGED_CONNECTIONS.map((each) => expectConnection(plane, each)));
  });
  if (!isUp) return;
  await check(
    "the restart has tracing off, and logs no warning and no line per partition",
    async () => {
      assert.doesNotMatch(await workstation.run(`${CLI} history 2>&1`), /cannot export/);
      assertQuiet(up.output);
    },
  );
}

async function checkRestore({ plane, workstation, check }: ScenarioDeps): Promise<void> {
  await check("the backup guide restores the history, and drops a later token", async () => {
    const read = () => workstation.run(`${CLI} history --json && ${CLI} token list --json`);
    const before = await read();
    await workstation.run(readBlocks("backup"));
    await workstation.run(`${CLI} token create --id later`);
    await workstation.run(readBlocks("restore"));
    const attempt = () => read().catch(String);
    await eventually("the restored state", attempt, (state) => state === before, SYNCED_MS);
    await Promise.all(CHANGED_CONNECTIONS.map((each) => expectConnection(plane, each)));
  });
}

function listenInDatabase(plane: ContainerPlane): Promise<void> {
  return listenIn(plane, "db-1", [22, 5432, 6432]);
}

function assertQuiet(log: string): void {
  assert.match(log, /renderer \w+ started/);
  const noise = log.split("\n").filter((line) => NOISE.test(line) && !STALL.test(line));
  assert.ok(noise.length === 0, noise.join("\n"));
}
