import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { newTrace } from "@ringwall/actor";
import { describe, expect, it, onTestFinished } from "vitest";
import { startTelemetry } from "./index.ts";

const WAIT = { timeout: 30_000, interval: 10 };

/** Starts a collector, and a service that exports both signals to it all the time. */
async function start(status: number, variables: Record<string, string> = {}) {
  const collector = { status, requests: 0 };
  const server = createServer((request, response) => {
    collector.requests += 1;
    request.resume().on("end", () => response.writeHead(collector.status).end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  // A TCP server's address is never a string.
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const messages: string[] = [];
  const write = (line: string) => {
    const { level, message } = JSON.parse(line);
    messages.push(`${level}: ${message.replace(origin, "ORIGIN")}`);
  };
  const environment = {
    OTEL_EXPORTER_OTLP_ENDPOINT: `${origin.replace("//", "//user:secret@")}/secret`,
    OTEL_METRIC_EXPORT_INTERVAL: "20",
    OTEL_BSP_SCHEDULE_DELAY: "1",
    ...variables,
  };
  const options = { service: "agent", instance: "i", environment, logDestination: { write } };
  const telemetry = await startTelemetry(options);
  const span = { kind: "span", name: "work", startUnixMs: 1, endUnixMs: 2 } as const;
  const timer = setInterval(() => telemetry.perform({ ...span, trace: newTrace(Math.random) }), 10);
  onTestFinished(async () => {
    clearInterval(timer);
    await telemetry.shutdown();
    server.close().closeAllConnections();
  });
  return { collector, messages, telemetry };
}

describe("OTLP export of a service", { timeout: 90_000 }, () => {
  it("logs refused exports once for each signal, without secrets, and then their recovery", async () => {
    const { collector, messages } = await start(401);
    await expect.poll(() => collector.requests, WAIT).toBeGreaterThan(10);
    await expect
      .poll(() => messages.toSorted(), WAIT)
      .toEqual([
        "warn: cannot export metrics to ORIGIN: HTTP 401 Unauthorized",
        "warn: cannot export traces to ORIGIN: HTTP 401 Unauthorized",
      ]);
    collector.status = 200;
    await expect
      .poll(() => messages.slice(2).sort(), WAIT)
      .toEqual([
        "info: exporting metrics to ORIGIN works again",
        "info: exporting traces to ORIGIN works again",
      ]);
  });

  it("sends and logs nothing until the switch file exists", async () => {
    const folder = await mkdtemp(join(tmpdir(), "ringwall-switch-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const variables = { OTEL_SDK_DISABLED: "true", RINGWALL_OTLP_SWITCH_FILE: join(folder, "on") };
    const [stopped, running] = [await start(401, variables), await start(200, variables)];
    await stopped.telemetry.shutdown();
    expect([stopped.collector.requests, stopped.messages]).toEqual([0, []]);
    await writeFile(variables.RINGWALL_OTLP_SWITCH_FILE, "");
    await expect.poll(() => running.collector.requests, WAIT).toBeGreaterThan(0);
  });
});
