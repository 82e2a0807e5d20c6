import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import { eventually, freePort, type NatsServer, startNats } from "@ringwall/test-server";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { connectBus } from "../index.ts";

let nats: NatsServer;
beforeAll(async () => {
  nats = await startNats();
});
afterAll(() => nats.stop());

function run(...flags: readonly string[]) {
  const main = join(import.meta.dirname, "../testing/together-main.ts");
  const child = spawn(process.execPath, [main, "--nats-url", nats.url, ...flags]);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
  }
  return { child, output: () => output };
}

async function exitCode(child: ChildProcess): Promise<number | null> {
  if (child.exitCode === null) await once(child, "close");
  return child.exitCode;
}

const readiness = (port: number) =>
  fetch(`http://127.0.0.1:${port}/readyz`).then(
    (response) => response.text(),
    () => "",
  );

describe("runTogether", () => {
  it("restarts a service that throws while the others keep serving", async () => {
    const port = await freePort();
    const keys = dirname(nats.keysOf("registrar"));
    const { child, output } = run("--keys", keys, "--http-port", String(port));
    await eventually("readiness", async () => (await readiness(port)) === "ok\n");
    const bus = await connectBus({ ...nats.access, name: "test" });
    const broken = bus.nc.request("rw.api.workload.say", "throw", { timeout: 1000 });
    await expect(broken).rejects.toThrow();
    await eventually("who is away", async () => /^registrar: /.test(await readiness(port)));
    expect((await bus.nc.request("rw.api.config.say", "there?")).string()).toBe("there?");
    await eventually("readiness again", async () => (await readiness(port)) === "ok\n");
    expect((await bus.nc.request("rw.api.workload.say", "again?")).string()).toBe("again?");
    expect(output()).toMatch(
      /"service":"registrar".*broken.*caused by: RangeError: too deep.*registrar failed/,
    );
    await bus.close();
    child.kill("SIGTERM");
    expect(await exitCode(child)).toBe(0);
  });

  it("exits and names the service that cannot start", async () => {
    const { child, output } = run("--keys", "/nowhere");
    expect(await exitCode(child)).toBe(2);
    expect(output()).toMatch(/^registrar: /m);
  });
});
