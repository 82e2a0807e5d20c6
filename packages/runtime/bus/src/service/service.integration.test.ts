import { Svcm } from "@nats-io/services";
import type { Message } from "@ringwall/actor";
import { systemClock } from "@ringwall/actor";
import { eventually, freePort, type NatsServer, startNats } from "@ringwall/test-server";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import {
  api,
  BusError,
  ms,
  ownOptions,
  SERVICE_VERSION,
  type ServiceReducer,
  serviceOptions,
  startService,
} from "../index.ts";

let nats: NatsServer;
beforeAll(async () => {
  nats = await startNats();
});
afterAll(() => nats.stop());

function start(
  create: () => ServiceReducer,
  flags: readonly string[] = [],
  lines: string[] = [],
  createsStreams = true,
) {
  return startService({
    createsStreams,
    service: "echo",
    description: "Answers what it is asked",
    options: serviceOptions([...nats.flags, "--http-port", "0", ...flags], {}),
    create,
    logDestination: { write: (line: string) => lines.push(line) },
  });
}

function echo(seen: Message[] = []): ServiceReducer {
  return {
    status: () => ({ slots: ["echo.0"] }),
    step(message) {
      seen.push(message);
      if (message.kind === "start") {
        return [
          { kind: "listen", listener: "echo", subject: "rw.api.echo.say", queue: "echo" },
          { kind: "ready", ready: true },
        ];
      }
      if (message.kind === "delivery" && message.replyTo !== undefined) {
        return [{ kind: "reply", to: message.replyTo, payload: message.payload }];
      }
      return [];
    },
  };
}

const page = async (port: number | undefined, path: string) => {
  const response = await fetch(`http://127.0.0.1:${port}${path}`);
  return { status: response.status, body: await response.text() };
};

describe("startService", () => {
  it("serves health, answers requests, and ends with a stop message", async () => {
    const seen: Message[] = [];
    const service = await start(() => echo(seen));
    await eventually(
      "readiness",
      () => service.problems(),
      (problems) => problems.length === 0,
    );
    expect((await page(service.httpPort, "/livez")).status).toBe(200);
    expect(await page(service.httpPort, "/readyz")).toEqual({ status: 200, body: "ok\n" });
    const answer = await service.bus.nc.request("rw.api.echo.say", "hello");
    expect(answer.string()).toBe("hello");
    await eventually("the gauges", async () =>
      (await page(service.httpPort, "/metrics")).body.includes("ringwall_bus_connected 1"),
    );
    await service.stop();
    await service.ended;
    expect(seen.at(-1)?.kind).toBe("stop");
  });

  it("is found and counted by standard service discovery", async () => {
    const service = await start(() => echo(), ["--instance", "one"]);
    await eventually("readiness", () => service.problems().length === 0);
    await service.bus.nc.request("rw.api.echo.say", "hello");
    const client = new Svcm(service.bus.nc).client();
    const stats = [];
    for await (const each of await client.stats("rw-echo")) {
      stats.push(each);
    }
    expect(stats).toHaveLength(1);
    expect(stats[0]).toMatchObject({ name: "rw-echo", id: "one", version: SERVICE_VERSION });
    const say = stats[0]?.endpoints?.find((endpoint) => endpoint.name === "echo-say");
    expect(say).toMatchObject({ subject: "rw.api.echo.say", queue_group: "echo", num_requests: 1 });
    await service.stop();
  });

  it("reports each instance's state through service.status", async () => {
    const one = await start(() => echo(), ["--instance", "one"]);
    const two = await start(() => echo(), ["--instance", "two"]);
    const answers = await api(one.bus).callAll("service.status", {});
    expect(answers.map((answer) => answer.instance).sort()).toEqual(["one", "two"]);
    expect(answers[0]).toMatchObject({ service: "echo", environment: "prod", slots: ["echo.0"] });
    await Promise.all([one.stop(), two.stop()]);
  });

  it("reports on /readyz why it is not ready", async () => {
    const service = await start(() => ({
      step: (message) =>
        message.kind === "start"
          ? [{ kind: "ready", ready: false, reason: "held: no commit" }]
          : [],
    }));
    await eventually("the reason", () => service.problems()[0] === "held: no commit");
    expect(await page(service.httpPort, "/readyz")).toEqual({
      status: 503,
      body: "held: no commit\n",
    });
    await service.stop();
  });

  it("warns on /readyz when the server does not sync or its topology differs", async () => {
    const port = await freePort();
    const lazy = await startNats({ config: `http: "127.0.0.1:${port}"` });
    const monitor = `http://127.0.0.1:${port}`;
    const flags = ["--nats-url", lazy.url, "--nats-monitor-url", monitor];
    const first = await start(() => echo(), flags);
    const { config } = await first.bus.jsm.streams.info("rw-RENDERED");
    await first.bus.jsm.streams.update("rw-RENDERED", { ...config, max_msgs_per_subject: 5 });
    await first.stop();
    const service = await start(() => echo(), flags);
    await eventually("readiness", () => service.problems().length === 0);
    const { status, body } = await page(service.httpPort, "/readyz");
    expect(status).toBe(200);
    expect(body).toContain("warning: topology: rw-RENDERED has max_msgs_per_subject 5, not 10000");
    expect(body).toContain("warning: nats-server syncs its store every 120 s");
    await service.stop();
    await lazy.stop();
  });

  it("warns of missing streams at startup only once the wait is long", async () => {
    const lines: string[] = [];
    const flags = ["--prefix", "late"];
    const waiting = start(() => echo(), flags, lines, false);
    await eventually("the first log line", () => lines.length > 0);
    expect(lines).toEqual([expect.stringMatching(/"info".*waiting for the version-keeper/)]);
    const clock = vi.spyOn(systemClock, "monotonicMs");
    onTestFinished(() => clock.mockRestore());
    clock.mockReturnValue(systemClock.monotonicMs() + 30_000);
    await eventually("the warning", () => lines.length > 1);
    clock.mockRestore();
    expect(lines[1]).toMatch(/"warn".*late-CONFIG/);
    const creator = await start(() => echo(), flags);
    await Promise.all([(await waiting).stop(), creator.stop()]);
  });

  it("ends with the error when its reducer throws", async () => {
    const service = await start(() => ({
      step: () => {
        throw new Error("broken");
      },
    }));
    await expect(service.ended).rejects.toThrow("broken");
    await service.stop();
  });

  it("recreates a deleted stream and notifies its readers", async () => {
    const seen: Message[] = [];
    const service = await start(() => ({
      step(message) {
        seen.push(message);
        return message.kind === "start" || message.kind === "timer"
          ? [{ kind: "follow", reader: "r", stream: "VERSIONS", filters: [], from: "all" }]
          : message.kind === "reader-lost"
            ? [{ kind: "timer", id: "again", delayMs: 200 }]
            : [];
      },
    }));
    const caughtUp = () => seen.filter((message) => message.kind === "caught-up").length;
    await eventually("the first time", () => caughtUp() === 1);
    await service.bus.jsm.streams.delete("rw-VERSIONS");
    await eventually("the second time", () => caughtUp() === 2);
    expect(seen.some((message) => message.kind === "reader-lost")).toBe(true);
    await service.stop();
  });

  it("delivers `reconnected` before any request, even while the streams are missing", async () => {
    const other = await startNats();
    const creator = await start(() => echo(), other.flags);
    const seen: Message[] = [];
    const service = await start(() => echo(seen), other.flags, [], false);
    await eventually("readiness", () => service.problems().length === 0);
    await creator.stop();
    await other.kill();
    await other.wipe();
    await other.restart();
    await eventually("missing streams", () => /rw-CONFIG/.test(service.problems()[0] ?? ""));
    // Not awaited: the reply has to wait for the missing AUDIT stream.
    service.bus.nc.request("rw.api.echo.say", "hello").catch(() => undefined);
    await eventually("the request", () => seen.at(-1)?.kind === "delivery");
    expect(seen.map(({ kind }) => kind)).toEqual(["start", "reconnected", "delivery"]);
    await service.stop();
    await other.stop();
  });

  it("is not ready after a reconnect until its subscriptions are restored", async () => {
    const service = await start(() => echo());
    await eventually("readiness", () => service.problems().length === 0);
    const said = Promise.withResolvers<readonly string[]>();
    service.bus.onReconnect(() => said.resolve(service.problems()));
    await service.bus.nc.reconnect();
    expect(await said.promise).toEqual(["reconnected to NATS; resubscribing"]);
    await eventually("readiness", () => service.problems().length === 0);
    await service.stop();
  });

  it("listens for health checks on 127.0.0.1 alone by default", async () => {
    const service = await start(() => echo());
    expect((await fetch(`http://127.0.0.1:${service.httpPort}/livez`)).status).toBe(200);
    await expect(fetch(`http://127.0.0.2:${service.httpPort}/livez`)).rejects.toThrow();
    await service.stop();
  });

  it("refuses a port in use with a clear error", async () => {
    const first = await start(() => echo());
    const second = start(() => echo(), ["--http-port", String(first.httpPort)]);
    await expect(second).rejects.toMatchObject({ code: "port-in-use" });
    await first.stop();
  });

  it("fails immediately with --fail-fast when NATS is unreachable", async () => {
    const lines: string[] = [];
    const failing = start(() => echo(), ["--nats-url", "nats://127.0.0.1:1", "--fail-fast"], lines);
    await expect(failing).rejects.toMatchObject({ code: "unreachable" });
  });

  it("waits for NATS and logs once when it is unreachable and once when it is back", async () => {
    const away = await startNats();
    await away.kill();
    const lines: string[] = [];
    const starting = start(() => echo(), ["--nats-url", away.url], lines);
    await new Promise((resolve) => setTimeout(resolve, 1500));
    expect(lines.filter((line) => line.includes("not reachable"))).toHaveLength(1);
    await away.restart();
    const service = await starting;
    expect(lines.filter((line) => line.includes("NATS is reachable"))).toHaveLength(1);
    await service.stop();
    await away.stop();
  });

  it("fails a call that no service handles with no-responders", async () => {
    const service = await start(() => echo(), ["--prefix", "other"]);
    const call = api(service.bus).callRaw("nobody.there", new Uint8Array());
    await expect(call).rejects.toBeInstanceOf(BusError);
    await expect(call).rejects.toMatchObject({ code: "no-responders" });
    await service.stop();
  });
});

describe("serviceOptions", () => {
  it("prefers flags to environment variables to defaults, also for service-specific options", () => {
    const own = ownOptions("RINGWALL_", { quietMs: ms(10, { most: 60_000 }, "quiet time") });
    const options = serviceOptions(
      ["--prefix", "a"],
      { RINGWALL_PREFIX: "b", RINGWALL_ENVIRONMENT: "staging", RINGWALL_QUIET_MS: "20" },
      own,
    );
    expect(options).toMatchObject({ prefix: "a", environment: "staging", own: { quietMs: 20 } });
    expect(serviceOptions(["--quiet-ms", "30"], {}, own).own.quietMs).toBe(30);
    expect(options.instance).toMatch(/^[0-9a-f]{8}$/);
  });

  it.each([
    [["--http-port", "70000"], "0 to 65535"],
    [["--prefix", "Upper"], "prefix"],
    [["--instance", "a.b"], "a-z0-9_-"],
    [["--nonsense"], "nonsense"],
  ])("refuses %j with a specific message", (argv, words) => {
    expect(() => serviceOptions(argv, {})).toThrow(words);
  });
});
