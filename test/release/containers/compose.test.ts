// Follows the README, docs/setup/compose.md and docs/operations/tracing.md.

import assert from "node:assert/strict";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { describe, it } from "vitest";
import { chained } from "../../support/vitest/chained.ts";
import { type Connection, expectConnection } from "./connection.ts";
import { readBlocks } from "./documented.ts";
import { FAILURES, tryFailure } from "./failures.ts";
import { useCompose } from "./fixture.ts";
import { Operator } from "./operator.ts";
import type { Terminal } from "./terminal.ts";
import { defineTourTests, listenInDatabase, SYNCED_MS, untilSynced } from "./tour.ts";
import { commitWithTrace, expectDocumentedTrace, FILES_WITH_RECEIVER } from "./tracing.ts";
import { CLI, CONSOLE_URL, IMAGE } from "./workstation.ts";

chained();

const AGENTS = 5;
const [UP_COMMAND = "", ...LIST_COMMANDS] = readBlocks("start").split("\n");
const WITH_RECEIVER = `export COMPOSE_FILE=${FILES_WITH_RECEIVER}`;
/** Matches warnings and errors of the services, the CLI and NATS, crashes, and lines about one partition. */
const NOISE =
  /"level":"(?:warn|error|fatal)"|\| .*\b(?:[wW]arning|error)[:[]|\[(?:WRN|ERR|FTL)\]|"partition":|exited with code [1-9]/;
/** Services rightly report that an overloaded machine stalls them or the hosts, but no test fails on a time. */
const STALL = /could not renew its lease|stopped sending heartbeats/;

/** The outcomes after the README's change. */
const CHANGED_CONNECTIONS: readonly Connection[] = [
  ["api-1", "db-1", 6432, "open"],
  ["api-1", "db-1", 5432, "dropped"],
];

const { plane, workstation } = await useCompose();
/** The latest `docker compose up`. */
let up: Terminal;

describe("the first start", () => {
  it("the README's command builds the image and starts everything", { tags: "core" }, async () => {
    // `up` builds only a missing image, and an existing one may be from other sources.
    await workstation.run(
      `! docker image inspect ${IMAGE} || docker image rm --force --no-prune ${IMAGE}`,
    );
    up = await workstation.start(UP_COMMAND);
    await up.waitFor(CONSOLE_URL);
    await plane.healthy();
  });

  it("the first start logs no warning and no line per partition", async () =>
    assertQuiet(up.output));

  it("the README's command lists the workloads", { tags: "core" }, async () => {
    await untilSynced(workstation, LIST_COMMANDS.join("\n"));
  });

  it("doctor and status find no problem in the new installation", async () => {
    const isClean = (text: string) => text.includes(" 0 with warnings, 0 failed");
    await eventually(
      "no warning",
      () => workstation.run(`${CLI} doctor || true`),
      isClean,
      SYNCED_MS,
    );
    await workstation.run(`${CLI} status --check`);
  });

  it("the example's traffic shows in the flows, with its denied caller", async () => {
    const isShown = (text: string) =>
      /^web-1 +api-1 /m.test(text) && /^bastion-1 +db-1 .*no rule allows it/m.test(text);
    await eventually("the flows", () => workstation.run(`${CLI} flows`), isShown, 3 * SYNCED_MS);
  });

  it("the printed address opens the console, which needs its token", async () => {
    const url = new URL(await up.waitFor(CONSOLE_URL));
    assert.equal((await fetch(url.origin)).status, 403);
    const [cookie = ""] = (await fetch(url)).headers.get("set-cookie")?.split(";") ?? [];
    assert.match(await (await fetch(url.origin, { headers: { cookie } })).text(), /<title>/);
  });

  it("the image has only the koffi binary for its processor, which its agents load", async () => {
    const inAgent = (script: string) =>
      workstation.run(`docker compose exec db-1 sh -c '${script}'`);
    const binary = `/opt/ringwall/koffi-${process.arch}-glibc.node`;
    assert.equal((await inAgent("ls /opt/ringwall/*.node")).trim(), binary);
    await inAgent(`grep -sqF ${binary} /proc/[0-9]*/maps`);
  });

  it("NATS and the console are published on loopback only", async () => {
    const addresses = (await plane.states()).flatMap(({ publishedOn }) => publishedOn);
    assert.deepEqual(addresses, ["127.0.0.1", "127.0.0.1"]);
  });

  it("the health check fails on an error status and on a closed port", async () => {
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
});

describe("the example", () => defineTourTests({ plane, workstation }));

describe("access from the host", () => {
  it("pulled files belong to the owner of the working directory", async () => {
    const { home } = workstation;
    assert.equal((await stat(join(home, "policy/targets/prod.yaml"))).uid, (await stat(home)).uid);
  });

  it("a CLI outside Docker works with the copied keys", async () => {
    await untilSynced(workstation, `${CLI} get workloads`);
    assert.match(await workstation.run(readBlocks("keys")), /^5 workloads, 5 synced$/m);
  });
});

it("up with deploy/docker-compose.yml keeps the containers, the tokens and the change", async () => {
  const readState = async () => ({
    containers: (await plane.states()).map(({ name, id }) => `${name} ${id}`),
    tokens: await workstation.run(`${CLI} token list --json`),
  });
  const before = await readState();
  await plane.up();
  assert.deepEqual(await readState(), before);
  await Promise.all(CHANGED_CONNECTIONS.map((each) => expectConnection(plane, each)));
});

describe("failures", () => {
  const url = `nats://127.0.0.1:${workstation.variables.RINGWALL_NATS_PORT}`;
  const operator = new Operator([
    "--context",
    join(workstation.home, ".ringwall-admin"),
    "--nats-url",
    url,
  ]);
  const scene = { plane, operator, listen: () => listenInDatabase(plane) };

  for (const [index, failure] of FAILURES.entries()) {
    it(`${failure.name} killed, then an apply: converges`, async ({ annotate }) => {
      await annotate(await tryFailure(scene, failure, index % 2 === 0));
    });
  }

  it("every agent is SYNCED after the failures", () => operator.allSynced(AGENTS, SYNCED_MS));
});

describe("tracing", () => {
  const readExports = () => workstation.run("docker compose --profile observe logs collector");

  it("the profile observe alone traces a commit in containers that already run", async () => {
    const before = await plane.states();
    await workstation.run(`${WITH_RECEIVER}; ${readBlocks("observe")} --detach`);
    const after = (await plane.states()).map(({ id }) => id);
    assert.deepEqual(
      before.filter(({ id }) => !after.includes(id)),
      [],
    );
    await commitWithTrace(workstation, readExports);
    await expectConnection(plane, ["bastion-1", "db-1", 6432, "open"]);
    await expectDocumentedTrace(readExports);
  });

  it("the tracing guide turns it off, and OTEL_SDK_DISABLED overrules the profile", async () => {
    const isTraced = async (variables: string) => {
      // A traced command warns, because nothing listens on this port of its container.
      const command = `OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1 ${variables} ${CLI} history 2>&1`;
      return (await workstation.run(command)).includes("cannot export traces");
    };
    assert.equal(await isTraced(""), true);
    assert.equal(await isTraced("OTEL_SDK_DISABLED=true"), false);
    await workstation.run(`${WITH_RECEIVER}; ${readBlocks("unobserve")}`);
    assert.equal(await isTraced(""), false);
    assert.equal(await isTraced("OTEL_SDK_DISABLED=false"), true);
  });

  it("a restart keeps the change", async () => {
    await workstation.stop();
    // A killed switch cannot remove its file.
    await workstation.run(`${WITH_RECEIVER}; docker compose up --detach tracing
    until docker compose exec tracing ls /run/ringwall-tracing/on; do sleep 0.2; done
    docker compose --profile observe kill tracing; docker compose --profile observe rm --stop --force tracing collector`);
    up = await workstation.start("docker compose up");
    await up.waitFor(CONSOLE_URL);
    await plane.healthy();
    await listenInDatabase(plane);
    await Promise.all(CHANGED_CONNECTIONS.map((each) => expectConnection(plane, each)));
  });

  it("the restart has tracing off, and logs no warning and no line per partition", async () => {
    assert.doesNotMatch(await workstation.run(`${CLI} history 2>&1`), /cannot export/);
    assertQuiet(up.output);
  });
});

it("the backup guide restores the history, and drops a later token", async () => {
  const read = () => workstation.run(`${CLI} history --json && ${CLI} token list --json`);
  const before = await read();
  await workstation.run(readBlocks("backup"));
  await workstation.run(`${CLI} token create --id later`);
  await workstation.run(readBlocks("restore"));
  const attempt = () => read().catch(String);
  await eventually("the restored state", attempt, (state) => state === before, SYNCED_MS);
  await Promise.all(CHANGED_CONNECTIONS.map((each) => expectConnection(plane, each)));
});

it("down -v leaves nothing", async () => {
  await workstation.run(readBlocks("remove"));
  assert.deepEqual(await plane.leftovers(), []);
});

function assertQuiet(log: string): void {
  assert.match(log, /renderer \w+ started/);
  const noise = log.split("\n").filter((line) => NOISE.test(line) && !STALL.test(line));
  assert.ok(noise.length === 0, noise.join("\n"));
}
