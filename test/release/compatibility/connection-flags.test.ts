import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFile, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { resolveAccess, serviceOptions } from "@ringwall/bus";
import { eventually, freePort, startNats, testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  createAuthority,
  createServerCertificate,
} from "../../../packages/runtime/keys/src/certificate.ts";
import { cleanEnvironment, MAIN, runCommand } from "../../support/cli/command.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { program } from "../../support/programs.ts";

// The server requires client certificates, and its own certificate comes from a CA that is not
// in anybody's keys. Nothing can connect unless the flags work.
let nats: Awaited<ReturnType<typeof startNats>>;
let folder: string;
let monitorPort: number;
const children: ChildProcess[] = [];

const file = (name: string): string => join(folder, name);
const ca = (): string[] => ["--nats-ca", file("company-ca.pem")];
const client = (): string[] => [
  "--nats-cert",
  file("client.pem"),
  "--nats-key",
  file("client.key"),
];
const context = (): string[] => ["--context", nats.keysOf("admin"), "--nats-url", nats.url];

function start(args: readonly string[], variables: NodeJS.ProcessEnv = {}): void {
  const env = { ...cleanEnvironment(), ...variables };
  children.push(spawn(process.execPath, args, { stdio: "ignore", env }));
}

async function subscriptionsOf(name: string): Promise<string[]> {
  const response = await fetch(`http://127.0.0.1:${monitorPort}/connz?subs=1`);
  const { connections } = (await response.json()) as {
    connections: { name?: string; subscriptions_list?: string[] }[];
  };
  return connections.flatMap((each) =>
    each.name?.includes(name) ? (each.subscriptions_list ?? []) : [],
  );
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "ringwall-flags-"));
  const validity = { nowMs: Date.now(), days: 2 };
  const company = createAuthority("company", validity);
  const server = createServerCertificate(company, ["127.0.0.1"], validity);
  const selfSigned = createAuthority("client", validity);
  await writeFile(file("company-ca.pem"), company.certificate);
  for (const [name, pair] of Object.entries({ server, client: selfSigned })) {
    await writeFile(file(`${name}.pem`), pair.certificate);
    await writeFile(file(`${name}.key`), pair.key);
  }
  monitorPort = await freePort();
  nats = await startNats({
    config: `http: "127.0.0.1:${monitorPort}"
      tls {
        cert_file: "${file("server.pem")}", key_file: "${file("server.key")}"
        ca_file: "${file("client.pem")}", verify: true
      }`,
  });
  start([program("control-plane"), "--keys", await testKeys()], {
    RINGWALL_NATS_URL: nats.url,
    RINGWALL_NATS_CA: file("company-ca.pem"),
    RINGWALL_NATS_CERT: file("client.pem"),
    RINGWALL_NATS_KEY: file("client.key"),
    RINGWALL_NATS_INBOX_PREFIX: "site-a",
  });
  const apply = ["apply", "-f", join(ROOT, "deploy/example/rules.yaml")];
  await eventually(
    "the first commit",
    () => runCommand([...context(), ...ca(), ...client(), ...apply]),
    ({ code }) => code === 0,
  );
});

afterAll(async () => {
  // An agent writes its state while it stops, so the folder can only be removed afterwards.
  const running = children.filter((child) => child.exitCode === null && child.signalCode === null);
  const exits = running.map((child) => once(child, "exit"));
  for (const child of running) child.kill("SIGTERM");
  await Promise.all(exits);
  await nats?.stop();
  await rm(folder, { recursive: true, force: true });
});

it("services put their inboxes below --nats-inbox-prefix", async () => {
  const inboxes = (await subscriptionsOf("version-keeper")).filter((s) => s.startsWith("_INBOX."));
  expect(inboxes).not.toEqual([]);
  for (const inbox of inboxes) expect(inbox).toMatch(/^_INBOX\.U\w+\.site-a\./);
});

it("--nats-creds works without a context and overrides the credentials of one", async () => {
  const creds = (name: string) => ["--nats-creds", join(nats.keysOf(name), "control.creds")];
  const rest = [...ca(), ...client(), "--nats-inbox-prefix", "_INBOX.ci", "history"];
  const alone = await runCommand([...creds("admin"), "--nats-url", nats.url, ...rest]);
  expect(alone.code, alone.stderr).toBe(0);
  const overridden = await runCommand([...context(), ...creds("renderer"), ...rest]);
  expect(overridden.stderr).toContain("your role may not call");
});

it.each([
  ["the server's CA is not given", client, 5, "has an untrusted certificate"],
  ["no client certificate is given", ca, 4, "is not reachable"],
  ["the private key is missing", () => client().slice(0, 2), 2, "must be given together"],
  [
    "the key belongs to another certificate",
    () => ["--nats-cert", file("client.pem"), "--nats-key", file("server.key")],
    2,
    "cannot use client certificate",
  ],
  ["the inbox prefix has a wildcard", () => ["--nats-inbox-prefix", "a.>"], 2, "it must be"],
])("the CLI fails when %s", async (_, flags, code, message) => {
  const outcome = await runCommand([...context(), ...flags(), "--no-retry", "history"]);
  expect(outcome.stderr).toContain(message);
  expect(outcome.code).toBe(code);
});

it("a host joins over mutual TLS, and its agent runs with --nats-creds alone", async () => {
  const create = ["token", "create", "--id", "web-1"];
  const token = await runCommand([...context(), ...ca(), ...client(), ...create]);
  const host = (name: string) => ["--workload", "web-1", "--state-dir", file(name)];
  const joined = await runCommand([...client(), "agent", "join", ...host("joined")], token.stdout);
  expect(joined.code, joined.stderr).toBe(0);
  await copyFile(file("joined/keys/agents.creds"), file("host.creds"));
  const flags = ["--nats-url", nats.url, "--nats-creds", file("host.creds"), ...ca(), ...client()];
  start([MAIN, "agent", "run", ...flags, ...host("empty"), "--backend", "file"], {
    RUNTIME_DIRECTORY: file("run"),
  });
  const { key } = resolveAccess("", "agents", {
    natsCreds: file("host.creds"),
    natsCa: file("company-ca.pem"),
  }).keys();
  await eventually(
    "the agent's subscription",
    () => subscriptionsOf("rw-agent-"),
    (subjects) => subjects.includes(`rw.agent.${key.publicKey}.web-1.down`),
  );
});

it("the URL defaults to the local server, and the CA to the one beside the credentials", async () => {
  const keys = nats.keysOf("renderer");
  const options = serviceOptions([], { RINGWALL_NATS_CREDS: join(keys, "control.creds") });
  const access = resolveAccess(options.keys, "control", options);
  expect(access.url).toBe("nats://127.0.0.1:4222");
  expect(access.keys().authority).toBe(await readFile(join(keys, "ca.pem"), "utf8"));
});
