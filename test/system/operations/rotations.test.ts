import { type ChildProcess, spawn } from "node:child_process";
import { openSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { api, type Bus, connectBus } from "@ringwall/bus";
import { runCli } from "@ringwall/cli/testing";
import { roles } from "@ringwall/keys";
import { eventually, testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { document } from "../../support/chaos/estate.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { Operator } from "../../support/plane/operator.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { program } from "../../support/programs.ts";

const HOSTS = 20;
const ROLES = Object.keys(roles("rw"));
/** Timeout for a change to reach every host on a busy machine. */
const CHANGE_MS = 60_000;

let plane: ControlPlane;
let bus: Bus;
let keys: string;
let agents: ChildProcess;

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true });
  keys = await testKeys();
  bus = await connectBus({ ...plane.nats.access, name: "load" });
  await plane.must(["apply", "-f", join(ROOT, "deploy", "example", "rules.yaml")]);
  const line = await plane.must(["token", "create", "--ids", "host-*", "--labels", "fleet=all"]);
  const estate = join(plane.directory, "estate.json");
  const hosts = Array.from({ length: HOSTS }, (_, index) => ({
    workload: `host-${index}`,
    addresses: [`10.30.0.${index + 1}`],
  }));
  await writeFile(estate, JSON.stringify(hosts));
  const main = program("agent");
  const stateDir = join(plane.directory, "hosts");
  const log = openSync(join(plane.directory, "hosts.log"), "w");
  agents = spawn(
    process.execPath,
    [main, "--estate", estate, "--state-dir", stateDir, "--backend", "file"],
    { env: { PATH: process.env.PATH, RINGWALL_JOIN: line.trim() }, stdio: ["ignore", log, log] },
  );
  await plane.synced(HOSTS);
});

afterAll(async () => {
  agents?.kill("SIGKILL");
  await bus?.close();
  await plane?.[Symbol.asyncDispose]();
});

/** Number of changes that have reached every host. */
let changes = 0;

/** Changes every host's policy in a loop, waiting for each change to converge. */
async function change(signal: AbortSignal): Promise<void> {
  const operator = new Operator(bus);
  for (; !signal.aborted; changes += 1) {
    const peers = [{ cidr: `10.250.${changes >> 8}.${changes & 255}/32` }];
    const rules = [{ name: "in", peers, entries: [{ protocol: "tcp", ports: ["443"] }] }];
    const body = { kind: "Ruleset", scope: { fleet: ["all"] }, rules };
    const message = `change ${changes}`;
    await operator.commit([document("ruleset", "load", body)], message);
    const look = () => operator.head().catch(() => undefined);
    const head = await eventually("the commit", look, (newest) => newest?.message === message);
    const sequence = head?.inputs?.configSequence ?? 0n;
    await eventually(
      `${message} on every host`,
      () => convergence(sequence).catch(() => undefined),
      (answer) => answer?.converged === true && answer.acked === HOSTS,
      CHANGE_MS,
    );
  }
}

function convergence(configSequence: bigint) {
  return api(bus).call("status.convergence", { configSequence });
}

/** Runs `ringwall keys …` in this process, because the test calls it dozens of times. */
async function keysCommand(...args: readonly string[]): Promise<void> {
  const { code, output } = await runCli(["--nats-url", plane.nats.url, "keys", ...args]);
  if (code !== 0) throw new Error(`ringwall keys ${args.join(" ")} ended with ${code}: ${output}`);
}

/**
 * Rotates a role's key twice, which invalidates the original, then waits for the next change to
 * converge.
 */
async function replaceKey(role: string): Promise<void> {
  for (const _time of ["first", "second"]) {
    await keysCommand("rotate", "role", keys, role);
    await keysCommand("apply", keys);
  }
  const before = changes;
  await eventually(
    `a change after ${role}`,
    () => changes,
    (count) => count > before,
    CHANGE_MS,
  );
}

describe("under continuous policy changes", { timeout: 900_000 }, () => {
  it("every key and certificate can be rotated, and no host misses a change", async () => {
    const done = new AbortController();
    const replace = async () => {
      for (const role of ROLES) await replaceKey(role);
      await keysCommand("rotate", "tls", keys);
      process.kill(plane.nats.pid ?? 0, "SIGHUP");
      await plane.answering();
      // The restart makes every client log in with its current credentials.
      await plane.nats.restart();
      await plane.answering();
    };
    await Promise.all([change(done.signal), replace().finally(() => done.abort())]);
    await plane.synced(HOSTS);
    // A host is DEGRADED when it has refused a policy.
    const page = await plane.process("agent-gateway").page("/metrics");
    expect(page).toMatch(/^ringwall_refusals_total(\{\})? 0$/m);
  });
});
