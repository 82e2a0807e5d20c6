import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort, startNats, testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { cleanEnvironment, MAIN, NODE, runCommand } from "../../support/cli/command.ts";
import { ROOT } from "../../support/plane/paths.ts";

interface Listed {
  readonly state: string;
}

let nats: Awaited<ReturnType<typeof startNats>>;
let port: number;
let serving: ChildProcess;
let agent: ChildProcess | undefined;
let stateDir: string;

beforeAll(async () => {
  nats = await startNats();
  stateDir = await mkdtemp(join(tmpdir(), "ringwall-serve-"));
  port = await freePort();
  const options = ["--keys", await testKeys(), "--http-port", String(port)];
  serving = spawn(NODE, [MAIN, "--nats-url", nats.url, "serve", ...options], {
    stdio: "ignore",
    env: cleanEnvironment(),
  });
});

afterAll(async () => {
  serving?.kill("SIGKILL");
  if (agent?.kill("SIGTERM")) await once(agent, "close");
  await nats?.stop();
  await rm(stateDir, { recursive: true, force: true });
});

/** Returns the HTTP status of a health endpoint, or 0 if it is unreachable. */
function health(path: string): Promise<number> {
  return fetch(`http://127.0.0.1:${port}${path}`).then(
    ({ status }) => status,
    () => 0,
  );
}

/** Runs the CLI against the control plane. */
function ringwall(...args: string[]) {
  return runCommand(["--context", nats.keysOf("everything"), "--nats-url", nats.url, ...args]);
}

/** Waits until host-1 is in a state, and returns its entry in `get workloads`. */
async function hostIs(state: string): Promise<Listed | undefined> {
  const read = async () => {
    const { stdout } = await ringwall("--json", "get", "workloads");
    return (JSON.parse(stdout) as { workloads: Listed[] }).workloads[0];
  };
  return eventually(`host-1 is ${state}`, read, (host) => host?.state === state, 60_000);
}

function isReady() {
  const read = () => health("/readyz");
  return eventually("every service is ready", read, (status) => status === 200, 60_000);
}

it("`ringwall serve` is healthy before the first commit, and says what to do next", {
  tags: "core",
}, async () => {
  await isReady();
  const [status, doctor] = await Promise.all([ringwall("status"), ringwall("doctor")]);
  expect(status.stdout).toContain("no commit yet");
  expect(status.stdout).toContain("ringwall apply FOLDER");
  expect(doctor.stdout).toContain("no commit yet; next: ringwall apply");
  expect(doctor.code, doctor.stdout).toBe(0);
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  expect(metrics).toMatch(/^ringwall_held\b.* 0$/m);
  expect(metrics).not.toMatch(/^ringwall_held\b.* 1$/m);
});

it("a host joins before the first commit and gets its first policy only after it", {
  tags: "core",
}, async () => {
  const token = await ringwall("token", "create", "--id", "host-1");
  const host = ["--workload", "host-1", "--state-dir", stateDir];
  const joined = await runCommand(["agent", "join", ...host], token.stdout);
  expect(joined.code, joined.stderr).toBe(0);
  agent = spawn(NODE, [MAIN, "agent", "run", ...host, "--backend", "file"], {
    stdio: "ignore",
    env: cleanEnvironment(),
  });
  expect(await hostIs("PENDING")).toMatchObject({
    version: 0,
    acked: 0,
    detail: expect.stringContaining("no commit yet"),
  });
  expect(await health("/readyz")).toBe(200);

  const applied = await ringwall("apply", "-f", join(ROOT, "deploy/example/rules.yaml"));
  expect(applied.code, applied.stderr).toBe(0);
  expect(await hostIs("SYNCED")).toMatchObject({ version: 1, acked: 1 });
  await isReady();
});

it("`ringwall serve` exits with 0 on SIGTERM", { tags: "core" }, async () => {
  const ended = once(serving, "close");
  serving.kill("SIGTERM");
  expect(await ended).toEqual([0, null]);
});
