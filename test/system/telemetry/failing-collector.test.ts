/** A command whose collector is out of order. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@ringwall/testkit";
import { describe, expect, it, onTestFinished } from "vitest";
import { runCommand } from "../../support/cli/command.ts";

const COMMAND = ["--json", "lint", "deploy/example/rules.yaml"];

/** A command that waited as long as these variables allow would outlast its test by far. */
const PATIENT = { OTEL_EXPORTER_OTLP_TIMEOUT: "3600000", OTEL_BSP_EXPORT_TIMEOUT: "3600000" };

const plain = await runCommand(COMMAND);

async function listen(respond: RequestListener): Promise<string> {
  const server = createServer({ requestTimeout: 0 }, respond);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  // A TCP server's address is never a string.
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Runs the command, expects the result that it has without telemetry, and returns its warnings. */
async function runWith(environment: NodeJS.ProcessEnv): Promise<string[]> {
  const outcome = await runCommand(COMMAND, "", { ...PATIENT, ...environment }, (child) =>
    onTestFinished(() => void child.kill("SIGKILL")),
  );
  expect(outcome).toMatchObject({ code: 0, stdout: plain.stdout });
  expect(JSON.parse(outcome.stdout)).toBeTypeOf("object");
  return outcome.stderr.split("\n").filter(Boolean);
}

const NOT_EXPORTED = [expect.stringMatching(/^warning: cannot export traces to http:\/\/\S+: \S/)];

describe("a command prints its result, warns once on stderr and exits", () => {
  it("if the collector refuses connections", async () => {
    const url = `http://127.0.0.1:${await freePort()}`;
    expect(await runWith({ OTEL_EXPORTER_OTLP_ENDPOINT: url })).toEqual(NOT_EXPORTED);
  });

  it.each<[string, RequestListener]>([
    ["never answers", () => undefined],
    ["answers 500", (_, response) => response.writeHead(500).end()],
    [
      "asks for a retry in half an hour",
      (_, response) => response.writeHead(503, { "retry-after": "1800" }).end(),
    ],
    [
      "never finishes its answer",
      (_, response) => {
        const timer = setInterval(() => response.write("."), 20);
        response.writeHead(500).on("close", () => clearInterval(timer));
      },
    ],
  ])("if the collector %s", async (_, respond) => {
    const url = await listen(respond);
    expect(await runWith({ OTEL_EXPORTER_OTLP_ENDPOINT: url })).toEqual(NOT_EXPORTED);
  });

  it("if the lookup of the collector's name never ends", async () => {
    const folder = await mkdtemp(join(tmpdir(), "ringwall-lookup-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    // glibc opens HOSTALIASES before it sends a query, and opening a pipe without a writer blocks.
    const HOSTALIASES = join(folder, "aliases");
    execFileSync("mkfifo", [HOSTALIASES]);
    const environment = { HOSTALIASES, OTEL_EXPORTER_OTLP_ENDPOINT: "http://collector:4318" };
    expect(await runWith(environment)).toEqual(NOT_EXPORTED);
  });
});

it("no logging variable changes a command's result", async () => {
  const warnings = await runWith({
    OTEL_EXPORTER_OTLP_ENDPOINT: await listen((_, response) => response.end()),
    OTEL_TRACES_EXPORTER: "console",
    OTEL_METRICS_EXPORTER: "console",
    OTEL_LOGS_EXPORTER: "console",
    OTEL_LOG_LEVEL: "all",
    RINGWALL_LOG_LEVEL: "loud",
  });
  expect(warnings).toEqual([expect.stringContaining('OTEL_TRACES_EXPORTER is "console"')]);
});

it("a command reaches a collector by name, and warns once of another protocol", async () => {
  const paths: unknown[] = [];
  const url = await listen((request, response) => {
    paths.push(request.url);
    response.end();
  });
  const environment = {
    OTEL_EXPORTER_OTLP_ENDPOINT: url.replace("127.0.0.1", "localhost"),
    OTEL_EXPORTER_OTLP_PROTOCOL: "grpc",
    OTEL_LOG_LEVEL: "all",
    RINGWALL_LOG_LEVEL: "debug",
  };
  // An overloaded machine can miss the command's deadline.
  await expect
    .poll(() => runWith(environment), { timeout: 60_000 })
    .toEqual([expect.stringContaining('OTEL_EXPORTER_OTLP_PROTOCOL is "grpc"')]);
  expect(paths).toContain("/v1/traces");
});
