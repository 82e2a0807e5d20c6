import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCli } from "@ringwall/cli/testing";
import {
  createPerson,
  formatServerConfig,
  initKeys,
  type PersonRole,
  type Root,
  writeKeys,
  writeLogin,
} from "@ringwall/keys";
import { eventually, freePort, natsServerBinary } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { program } from "../../support/programs.ts";
import { chained } from "../../support/vitest/chained.ts";

const DAY_MS = 86_400_000;
const CERTIFICATE_MS = 825 * DAY_MS;
const DEADLINE_MS = 90_000;

/** A child process and everything that it has written. */
interface Program {
  readonly child: ChildProcess;
  output: string;
}

const programs: Program[] = [];
let directory: string;
let keys: string;
let root: Root;
let url: string;
let httpPort: number;
let nats: Program;
let services: Program;
let agent: Program;

function start(file: string, args: readonly string[], variables = {}): Program {
  const child = spawn(file, args, { env: { PATH: process.env.PATH, ...variables } });
  const program = { child, output: "" };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      program.output += text;
    });
  }
  programs.push(program);
  return program;
}

async function stop({ child }: Program): Promise<void> {
  if (child.kill("SIGKILL")) await once(child, "exit");
}

function until(what: string, read: () => string | Promise<string>, pattern: RegExp) {
  return eventually(what, read, (text) => pattern.test(text), DEADLINE_MS);
}

async function startNats(): Promise<void> {
  nats = start(natsServerBinary(), ["-c", join(directory, "nats.conf")]);
  await until("NATS to start", () => nats.output, /Server is ready/);
}

async function reloadNats(): Promise<void> {
  nats.output = "";
  nats.child.kill("SIGHUP");
  await until("NATS to reload", () => nats.output, /Reloaded server|Failed to reload/);
  expect(nats.output).not.toContain("Failed to reload");
}

/** Runs the CLI in this process, as the holder of a folder of keys. */
async function ringwall(folder: string, ...args: readonly string[]) {
  const { code, output } = await runCli(["--context", join(keys, folder), "--no-retry", ...args]);
  return { code, output };
}

async function admin(...args: readonly string[]): Promise<string> {
  return (await ringwall("admin", ...args)).output;
}

function page(path: string): Promise<string> {
  const response = fetch(`http://127.0.0.1:${httpPort}${path}`);
  return response.then((each) => each.text()).catch(String);
}

/** Waits until the gauge shows that the server certificate expires in `days` whole days. */
function expiresIn(days: number): Promise<number> {
  const series = /^ringwall_expiry_timestamp_seconds\{.*"server_certificate"\} (\d+)$/m;
  const read = async () => Number(series.exec(await page("/metrics"))?.[1]) * 1000 - Date.now();
  return eventually("the gauge", read, (ms) => Math.floor(ms / DAY_MS) === days, DEADLINE_MS);
}

function writeCertificate(leftMs: number): Promise<void> {
  return writeKeys(keys, root, { url, nowMs: Date.now() - CERTIFICATE_MS + leftMs });
}

async function writePerson(role: PersonRole, leftMs: number): Promise<void> {
  const times = { nowMs: Date.now() - DAY_MS, endsMs: Date.now() + leftMs };
  const person = createPerson(root, "rw", { name: role, role, ...times });
  const login = { ...person, authority: root.authority.certificate };
  await writeLogin(join(keys, role), "control", login, url);
}

/** Commits a change and waits until the agent has it. */
async function deliver(port: number): Promise<void> {
  const file = join(directory, "rules.yaml");
  const rule = { peers: [{ cidr: "10.0.0.0/8" }], entries: [{ protocol: "tcp", ports: [port] }] };
  await writeFile(
    file,
    JSON.stringify({ kind: "Ruleset", name: "r", scope: { app: "a" }, rules: [rule] }),
  );
  const apply = () => ringwall("admin", "apply", "-f", file);
  await eventually("the commit", apply, ({ code }) => code === 0, DEADLINE_MS);
  await until("the agent's acknowledgement", () => admin("status"), /converged, 1 agent/);
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-certificates-"));
  keys = join(directory, "keys");
  const listen = `127.0.0.1:${await freePort()}`;
  url = `nats://${listen}`;
  httpPort = await freePort();
  root = await initKeys(keys, { prefix: "rw", url, nowMs: Date.now() - CERTIFICATE_MS });
  await writeCertificate(10.5 * DAY_MS);
  const storeDir = join(directory, "store");
  const config = { name: "test", listen, storeDir, keysDir: join(keys, "nats") };
  await writeFile(
    join(directory, "nats.conf"),
    formatServerConfig({ ...config, includeDir: "keys/nats" }),
  );
  await startNats();
  const main = (service: string) => program(service);
  const http = ["--http-host", "127.0.0.1", "--http-port", `${httpPort}`];
  services = start(process.execPath, [main("control-plane"), "--keys", keys, ...http]);
  await until("the services", () => page("/readyz"), /^ok/);
  const token = await until(
    "a join token",
    () => admin("token", "create", "--id", "a-1", "--labels", "app=a"),
    /^rwj1\./m,
  );
  const host = ["--workload", "a-1", "--state-dir", join(directory, "a-1"), "--backend", "file"];
  agent = start(process.execPath, [main("agent"), ...host, "--addresses", "10.0.0.1"], {
    RINGWALL_JOIN: /^rwj1\..*$/m.exec(token)?.[0],
    RUNTIME_DIRECTORY: directory,
  });
  await deliver(1);
});

afterAll(async () => {
  await Promise.all(programs.map(stop));
  await rm(directory, { recursive: true, force: true });
});

describe("certificates and credentials", () => {
  chained();

  it("doctor and the gauge announce the expiry of the server certificate", async () => {
    expect(await admin("doctor")).toMatch(
      /! server certificate +10 days left.*\n.*keys rotate tls/,
    );
    await expiresIn(10);
  });

  it("doctor warns of credentials that expire soon", async () => {
    await writePerson("viewer", DAY_MS / 2);
    expect((await ringwall("viewer", "doctor")).output).toMatch(/! credentials +less than a day/);
  });

  it("the CLI names expired credentials, and works with new ones", async () => {
    await writePerson("viewer", -60_000);
    const refused = await ringwall("viewer", "status");
    expect(refused.output).toMatch(/the credentials expired at 2/);
    expect(refused.code).toBe(5);
    expect((await ringwall("viewer", "doctor")).output).toMatch(/✗ credentials +expired/);
    await writePerson("viewer", 30 * DAY_MS);
    expect((await ringwall("viewer", "doctor")).output).toMatch(/✓ credentials +valid until/);
  });

  it("the CLI, services and agents name an expired server certificate", async () => {
    await writeCertificate(-DAY_MS / 2);
    // Open connections outlive the certificate.
    await stop(nats);
    await startNats();
    const cause = /the server certificate of 127.0.0.1:\d+ expired at 2/;
    const { code, output } = await ringwall("admin", "status");
    expect(output).toMatch(cause);
    expect(output).toContain("keys rotate tls");
    expect(code).toBe(4);
    expect(await ringwall("monitor", "status", "--check")).toMatchObject({ code: 4 });
    expect(await admin("doctor")).toMatch(/✗ server certificate +expired/);
    await until("the cause on /readyz", () => page("/readyz"), cause);
    await until("the cause in the agent's log", () => agent.output, cause);
    await expiresIn(-1);
  });

  it("`keys rotate tls` and a reload recover from expiry, without any restart", async () => {
    await admin("keys", "rotate", "tls", keys);
    await reloadNats();
    await deliver(2);
    await expiresIn(824);
    expect(await admin("doctor")).toMatch(/✓ server certificate/);
  });

  it("a reload serves a new certificate and keeps connections, also after a role's rotation", async () => {
    await admin("keys", "rotate", "role", keys, "viewer");
    await writeCertificate(5.5 * DAY_MS);
    agent.output = "";
    await reloadNats();
    expect(await admin("doctor")).toMatch(/! server certificate +5 days left/);
    expect(await ringwall("admin", "keys", "apply", keys)).toMatchObject({ code: 0 });
    await deliver(3);
    expect(agent.output).not.toContain("reconnecting");
  });
});

describe("user-supplied text in CLI output", () => {
  it("cannot inject terminal control characters or forge a line", async () => {
    const hostile = "x\nFORGED\u001b[2J\u009b\u202e";
    const file = join(directory, "route.yaml");
    const service = { service: "shop/db" };
    const split = [{ weight: 1, tags: { ...service, version: hostile } }];
    const route = { sources: [{ service: "*" }], destinations: [service], split };
    await writeFile(
      file,
      JSON.stringify({ kind: "TrafficRoute", namespace: "shop", name: "r", ...route }),
    );
    const applied = await ringwall(
      "admin",
      "apply",
      "-f",
      file,
      "-m",
      hostile,
      "--author",
      hostile,
    );
    expect(applied.code, applied.output).toBe(0);
    for (const command of [
      "get traffic-routes",
      "status",
      "history",
      "audit",
      "get traffic-routes --json",
    ]) {
      const output = await admin(...command.split(" "));
      expect(output, command).toContain("FORGED");
      expect(output, command).not.toMatch(/^FORGED|(?![\n\t])[\p{Cc}\p{Bidi_Control}]/mu);
    }
  });
});

describe("status --check", () => {
  it("passes for the monitor role, and exits with 6 when the services are down", async () => {
    const check = () => ringwall("monitor", "status", "--check");
    await until("the check to pass", async () => (await check()).output, /all 5 .* are ready/);
    expect(await page("/metrics")).toMatch(/^ringwall_service_info\{.*name="renderer"\} 1$/m);
    await stop(services);
    const { code, output } = await eventually(
      "the check to fail",
      check,
      (each) => each.code !== 0,
    );
    expect(output).toContain("registrar is down");
    expect(code).toBe(6);
  });
});
