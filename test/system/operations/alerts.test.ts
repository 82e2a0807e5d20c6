import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { connectBus } from "@ringwall/bus/client";
import { runCli } from "@ringwall/cli/testing";
import { formatServerConfig, initKeys, keysIn, type Root, writeKeys } from "@ringwall/keys";
import { eventually, freePort, natsServerBinary } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { AlertsJson } from "../../../packages/operator/cli/src/output/alerts.ts";
import { program } from "../../support/programs.ts";
import { chained } from "../../support/vitest/chained.ts";

const DAY_MS = 86_400_000;
const CERTIFICATE_MS = 825 * DAY_MS;
const DEADLINE_MS = 120_000;
const SECRET_PATH = "/hooks/secret-token";
const FLEET = ["m-1", "m-2", "m-3"];

/** A request that the receiver got, and whether it accepted it. */
interface Received {
  readonly path: string;
  readonly isAccepted: boolean;
  readonly body: { id: string; alertId: string; event: string; status: string; text: string };
}

const received: Received[] = [];
/** The sink `pager` fails until this is set. */
let isPagerUp = false;
const receiver = createServer(async (request, response) => {
  const { url: path = "" } = request;
  const body = (await json(request).catch(() => undefined)) as Received["body"] | undefined;
  const isAccepted = path !== "/pager" || isPagerUp;
  if (body !== undefined) received.push({ path, isAccepted, body });
  response.writeHead(isAccepted ? 204 : 503).end();
});

const children = new Map<string, ChildProcess>();
/** Everything that the processes and the CLI have printed. */
let output = "";
let directory: string;
let keys: string;
let root: Root;
let url: string;
let host: string;

function start(name: string, file: string, args: readonly string[], variables = {}): void {
  const child = spawn(file, args, { env: { PATH: process.env.PATH, ...variables } });
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
  }
  children.set(name, child);
}

async function kill(name: string): Promise<void> {
  const child = children.get(name);
  if (child?.kill("SIGKILL")) await once(child, "exit");
}

function startService(name: string, args: readonly string[]): void {
  start(name, process.execPath, [program(name), ...args], {
    RINGWALL_HTTP_HOST: "127.0.0.1",
    RINGWALL_HEARTBEAT_MS: "1000",
    RINGWALL_STALE_AFTER_MS: "6000",
    RINGWALL_ALERT_HOSTS: host,
    RINGWALL_ALERT_SECRETS_DIR: join(directory, "secrets"),
    RINGWALL_ALERT_DELAY_MS: "500",
  });
}

function startAgent(name: string, args: readonly string[], token = ""): void {
  const main = program("agent");
  const own = ["--state-dir", join(directory, name), "--nft", join(directory, "no-nft")];
  start(name, process.execPath, [main, ...own, ...args], {
    RINGWALL_BACKEND: "file",
    RINGWALL_JOIN: token,
    RINGWALL_DRIFT_INTERVAL_MS: "2000",
  });
}

async function ringwall(...args: readonly string[]) {
  const result = await runCli(["--context", join(keys, "admin"), ...args]);
  output += result.output;
  return result;
}

/** Repeats a command until it succeeds with the expected output, and returns that. */
async function until(pattern: RegExp, ...args: readonly string[]): Promise<string> {
  const isDone = ({ code, stdout }: { code: number; stdout: string }) =>
    code === 0 && pattern.test(stdout);
  return (await eventually(args.join(" "), () => ringwall(...args), isDone, DEADLINE_MS)).stdout;
}

async function writeDocuments(...documents: readonly object[]): Promise<string> {
  const file = join(directory, "documents.yaml");
  await writeFile(file, documents.map((each) => JSON.stringify(each)).join("\n---\n"));
  return file;
}

async function apply(documents: readonly object[], ...flags: readonly string[]): Promise<void> {
  await until(/./, "apply", "-f", await writeDocuments(...documents), ...flags);
}

function rulesetFor(app: string, port: number) {
  const rule = { peers: [{ cidr: "10.0.0.0/8" }], entries: [{ protocol: "tcp", ports: [port] }] };
  return { kind: "Ruleset", name: app, scope: { app }, rules: [rule] };
}

async function joinToken(app: string, ...flags: readonly string[]): Promise<string> {
  return (await until(/^rwj1/, "token", "create", "--labels", `app=${app}`, ...flags)).trim();
}

/** Returns the file in which an agent's backend keeps its ruleset. */
async function scriptOf(agent: string): Promise<string> {
  const files = await readdir(join(directory, agent), { recursive: true });
  return join(directory, agent, files.find((file) => file.endsWith("ringwall.nft")) ?? "");
}

/** Waits for an accepted notification, by default to the sink with the secret URL. */
async function arrival(event: string, status: string, text = /./, to = SECRET_PATH) {
  const find = () =>
    received.findLast(
      ({ path, isAccepted, body }) =>
        path === to &&
        isAccepted &&
        body.event === event &&
        body.status === status &&
        text.test(body.text),
    )?.body;
  await eventually(`${event} ${status}`, find, (body) => body !== undefined, DEADLINE_MS);
  return find();
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-alerts-"));
  keys = join(directory, "keys");
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  host = `127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  await mkdir(join(directory, "secrets"));
  await writeFile(join(directory, "secrets", "chat"), `http://${host}${SECRET_PATH}\n`);
  const listen = `127.0.0.1:${await freePort()}`;
  url = `nats://${listen}`;
  root = await initKeys(keys, { prefix: "rw", url, nowMs: Date.now() - CERTIFICATE_MS });
  await writeKeys(keys, root, { url, nowMs: Date.now() - CERTIFICATE_MS + 10 * DAY_MS });
  const folders = { storeDir: join(directory, "store"), keysDir: join(keys, "nats") };
  const config = formatServerConfig({ name: "test", listen, ...folders, includeDir: "keys/nats" });
  await writeFile(join(directory, "nats.conf"), config);
  start("nats", natsServerBinary(), ["-c", join(directory, "nats.conf")]);
  startService("control-plane", ["--keys", keys]);
  await apply([
    rulesetFor("b", 1),
    { kind: "AlertSink", name: "chat", url: "secret:chat" },
    { kind: "AlertSink", name: "pager", url: `http://${host}/pager`, events: "commit-rolled-back" },
    // The same receiver, under a name that the server does not allow.
    { kind: "AlertSink", name: "other", url: `http://${host.replace("127.0.0.1", "localhost")}/x` },
  ]);
  const estate = FLEET.map((workload, at) => ({ workload, addresses: [`10.0.1.${at + 1}`] }));
  await writeFile(join(directory, "estate.json"), JSON.stringify(estate));
  const fleetToken = await joinToken("m", "--uses", "3", "--ids", ...FLEET);
  startAgent("fleet", ["--estate", join(directory, "estate.json")], fleetToken);
  for (const [at, app] of ["a", "b"].entries()) {
    const args = ["--workload", `${app}-1`, "--addresses", `10.0.0.${at + 1}`];
    startAgent(`${app}-1`, args, await joinToken(app, "--id", `${app}-1`));
  }
  await until(/agents +5 SYNCED/, "status");
  // These two take longest to be noticed, so they start now.
  await writeFile(await scriptOf("a-1"), "changed by somebody else");
  await cp(join(directory, "a-1", "keys"), join(directory, "clone", "keys"), { recursive: true });
  startAgent("clone", ["--workload", "a-1", "--addresses", "10.0.0.9"]);
}, 2 * DEADLINE_MS);

afterAll(async () => {
  await Promise.all([...children.keys()].map(kill));
  receiver.close().closeAllConnections();
  await rm(directory, { recursive: true, force: true });
});

describe("alerts", () => {
  chained();

  it("alerts test reports whether a notification arrives", { tags: "core" }, async () => {
    const { id } = JSON.parse(await until(/delivered/, "alerts", "test", "chat", "--json"));
    expect(await arrival("test", "firing")).toMatchObject({ id });
    for (const [sink, problem] of [
      ["pager", "HTTP status 503"],
      ["other", "is not in the server's --alert-hosts"],
      ["absent", "known sinks: chat, other, pager"],
    ] as const) {
      const outcome = await ringwall("alerts", "test", sink);
      expect(outcome).toMatchObject({ code: 6, stderr: expect.stringContaining(problem) });
    }
  });

  it.each([
    ["event", { events: ["hold"] }, 'event "hold" is unknown'],
    ["format", { format: "msteams" }, 'unknown format "msteams"'],
  ])("a new sink with an unknown %s is refused", async (_what, fields, message) => {
    const sink = { kind: "AlertSink", name: "typo", url: "secret:chat", ...fields };
    const outcome = await ringwall("apply", "-f", await writeDocuments(sink));
    expect(outcome.code).toBe(3);
    expect(outcome.stdout + outcome.stderr).toContain(message);
  });

  it("a certificate that expires soon fires", { tags: "core" }, async () => {
    await arrival(
      "certificate-expiring",
      "firing",
      /server certificate: .* left, until .*keys rotate tls/,
    );
  });

  it("the end of a grant fires", async () => {
    const allow = ["allow", "192.0.2.1", "b-1:22", "--for", "8s", "--message", "OPS-12"];
    const { grant } = JSON.parse(await until(/"grant"/, ...allow, "--no-wait", "--json"));
    await arrival("rule-expired", "firing", new RegExp(grant.id));
  });

  it("a host that cannot install its policy fires as degraded", { tags: "core" }, async () => {
    const script = await scriptOf("b-1");
    await rm(script);
    await mkdir(script);
    await apply([rulesetFor("b", 2)]);
    await arrival("host-degraded", "firing", /b-1/);
  });

  it("a rollback fires, and status shows the sinks that fail", { tags: "core" }, async () => {
    const service = { kind: "Service", name: "s", entries: [{ protocol: "tcp", ports: [1] }] };
    await apply([service], "--confirm-within", "5s");
    await kill("b-1");
    await arrival("commit-rolled-back", "firing", /commit \d+ was not confirmed in time/);
    await until(/pager: failing, 1 notification waiting\n +HTTP status 503/, "status");
    const { sinks }: AlertsJson = JSON.parse(await until(/"alerts"/, "status", "--json")).alerts;
    expect(sinks).toMatchObject([
      { name: "chat", failing: false },
      { name: "other", failing: true },
      { name: "pager", failing: true, queued: 1, lastDelivered: null },
    ]);
  });

  it("a silent host fires as offline, and is no longer degraded", { tags: "core" }, async () => {
    await arrival("host-offline", "firing", /b-1/);
    await arrival("host-degraded", "resolved");
  });

  it("an enforced host with the file backend fires as degraded", { tags: "core" }, async () => {
    await until(/./, "mode", "m-1", "enforced", "--expect-closed=1", "--no-wait");
    expect(await arrival("host-degraded", "firing", /m-1/)).toMatchObject({
      subjects: [{ id: "m-1", detail: expect.stringMatching(/only writes its rules to a file/) }],
    });
    await until(/./, "mode", "m-1", "visibility");
  });

  it("an outage of most hosts fires as a mass expiry, which resolves when they return", async () => {
    await kill("fleet");
    await arrival("mass-expiry", "firing", /workloads stopped sending heartbeats/);
    await until(/^leases .*ringwall leases lift/ms, "status");
    startAgent("fleet", ["--estate", join(directory, "estate.json")]);
    await arrival("mass-expiry", "resolved");
  });

  it("a cloned host and a repaired ruleset fire", async () => {
    await arrival("duplicate-identity", "firing", /a-1/);
    await kill("clone");
    // Again, in case the agent has reinstalled its policy before it checked for drift.
    await writeFile(await scriptOf("a-1"), "changed by somebody else");
    await arrival("drift-repaired", "firing", /a-1/);
  });

  it("a successor sends what was queued, and reports a lost tree and a full store", async () => {
    const certificate = await arrival("certificate-expiring", "firing");
    const rollback = await arrival("commit-rolled-back", "firing");
    await Promise.all(["control-plane", "fleet", "a-1"].map(kill));
    isPagerUp = true;
    const admin = { url, keys: keysIn(join(keys, "admin")) };
    const bus = await connectBus({ ...admin, name: "test", prefix: "rw" });
    const { streams } = bus.jsm;
    await streams.delete("rw-CONFIG");
    const { state } = await streams.info("rw-VERSIONS");
    await streams.update("rw-VERSIONS", { max_bytes: Math.ceil(state.bytes / 0.9) });
    await bus.close();
    await writeKeys(keys, root, { url, nowMs: Date.now() });
    children.get("nats")?.kill("SIGHUP");
    const isReloaded = () => output.includes("Reloaded server");
    await eventually("the new certificate", isReloaded, Boolean, DEADLINE_MS);

    startService("version-keeper", ["--keys", join(keys, "version-keeper")]);
    expect(await arrival("commit-rolled-back", "firing", /./, "/pager")).toEqual(rollback);
    await arrival("held", "firing", /CONFIG/);
    await arrival("store-nearly-full", "firing", /the store is \d+ % full/);
    const renewed = await arrival("certificate-expiring", "resolved");
    expect(renewed?.alertId).toBe(certificate?.alertId);
  });

  it("sinks got only their own events, and the secret URL was never printed", {
    tags: "core",
  }, () => {
    const others = received.filter(({ path }) => path !== SECRET_PATH);
    expect(new Set(others.map(({ path, body }) => `${path} ${body.event}`))).toEqual(
      new Set(["/pager test", "/pager commit-rolled-back"]),
    );
    expect(output).toContain("alert delivery failed: HTTP status 503");
    expect(output).not.toContain(SECRET_PATH);
  });
});
