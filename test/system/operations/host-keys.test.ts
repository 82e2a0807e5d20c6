import { type ChildProcess, spawn } from "node:child_process";
import { cp, readFile } from "node:fs/promises";
import { join } from "node:path";
import { keysIn, parseCredentials, readSigners, writeLogin } from "@ringwall/keys";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { program } from "../../support/programs.ts";

const OLD_MS = 40 * 24 * 3600 * 1000;
const AGENT = program("agent");

let plane: ControlPlane;
const agents: ChildProcess[] = [];

beforeAll(async () => {
  plane = await ControlPlane.start();
  await plane.must(["apply", "-f", join(ROOT, "deploy", "example", "rules.yaml")]);
}, 120_000);

afterAll(async () => {
  for (const agent of agents) agent.kill("SIGKILL");
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

/** Starts host-1's agent with a state directory, as its systemd unit does. */
function run(stateDir: string): {
  readonly said: () => string;
  readonly stop: () => Promise<void>;
} {
  const args = ["--workload", "host-1", "--addresses", "10.30.0.1", "--backend", "file"];
  const agent = spawn(process.execPath, [AGENT, ...args, "--state-dir", stateDir]);
  agents.push(agent);
  let said = "";
  for (const stream of [agent.stdout, agent.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      said += text;
    });
  }
  const gone = new Promise<void>((resolve) => agent.once("close", () => resolve()));
  const stop = async () => {
    agent.kill("SIGTERM");
    await gone;
  };
  return { said: () => said, stop };
}

async function joinWith(stateDir: string): Promise<void> {
  const line = await plane.must("token create --id host-1 --replace --labels role=web".split(" "));
  await plane.must(["agent", "join", "--workload", "host-1", "--state-dir", stateDir], line);
}

async function keyIn(stateDir: string): Promise<string> {
  const text = await readFile(join(stateDir, "keys", "agents.creds"), "utf8");
  return parseCredentials(text).key.publicKey;
}

/** Backdates the host's credentials so that they are due for renewal. */
async function age(stateDir: string): Promise<void> {
  const folder = join(stateDir, "keys");
  const login = keysIn(folder, "agents")();
  const signers = readSigners(plane.nats.keysOf("registrar"));
  const token = signers.sign("agent", login.key.publicKey, {
    name: "host-1",
    nowMs: Date.now() - OLD_MS,
  });
  await writeLogin(folder, "agents", { ...login, token }, plane.nats.url);
}

function counted(name: string): Promise<number> {
  return plane.process("control-plane").metric(name);
}

describe("the keys of a host", { timeout: 120_000 }, () => {
  it("are renewed when they are old, and a copy of the old ones is detected", {
    tags: "core",
  }, async () => {
    const [home, copy] = [join(plane.directory, "host"), join(plane.directory, "copy")];
    await joinWith(home);
    await age(home);
    const old = await keyIn(home);
    await cp(home, copy, { recursive: true });
    const host = run(home);
    await eventually(
      "a new key",
      () => keyIn(home),
      (key) => key !== old,
    );
    await plane.synced(1);
    const copied = run(copy);
    await eventually(
      "the alarm",
      () => counted("ringwall_retired_keys_total"),
      (count) => count > 0,
    );
    await eventually("its own word", copied.said, (said) => said.includes("key-retired"));
    await copied.stop();
    await plane.synced(1);
    await host.stop();
  });

  it("stop working once they are revoked, and the host can join again", {
    tags: "core",
  }, async () => {
    const home = join(plane.directory, "again");
    await joinWith(home);
    const revoked = run(home);
    await plane.synced(1);
    await plane.must(["agent", "revoke", "host-1"]);
    await eventually(
      "its end",
      () => counted("ringwall_revoked_sessions_total"),
      (n) => n > 0,
    );
    await revoked.stop();
    await joinWith(home);
    const host = run(home);
    await plane.synced(1);
    expect(await plane.must(["get", "workloads"])).toContain("role=web");
    await host.stop();
  });
});
