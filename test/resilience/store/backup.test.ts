import { spawnSync } from "node:child_process";
import { cp, mkdir, mkdtemp, readdir, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { Archive, restore } from "@ringwall/backup";
import { api, type Bus, connectBus, diffTopology, joinHost } from "@ringwall/bus";
import { parseJoinToken, SERVICE_NAMES } from "@ringwall/keys";
import { readVersionRecord } from "@ringwall/streams";
import { createTestPerson, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { AgentState, toHex } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { document } from "../../support/chaos/estate.ts";
import { NatsCluster } from "../../support/chaos/nats-cluster.ts";
import { cleanEnvironment, MAIN, NODE } from "../../support/cli/command.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane, type PlaneOptions } from "../../support/plane/control-plane.ts";
import { rules, settle, WORKLOADS } from "../../support/plane/estate.ts";
import { holdsSecret } from "../../support/plane/leaked-secrets.ts";

const POLL = { timeout: 120_000, interval: 250 };
const CALL = { timeoutMs: 30_000 };
const JOB = { signal: new AbortController().signal, progress: () => undefined };
const BUSY = ["busy-0", "busy-1", "busy-2", "busy-3"];
const AGGRESSIVE_COLLECTION = {
  RINGWALL_KEEPER_CHECKPOINT_LOOK_MS: "100",
  RINGWALL_KEEPER_CHECKPOINT_RECORDS: "2",
  RINGWALL_KEEPER_VERSIONS_BYTES: "20000",
  RINGWALL_KEEPER_CONTENT_BYTES: "5000",
};

let directory: string;
let source: ControlPlane;
/** Taken under load, and after the services had stopped. */
let archives: { loaded: string; final: string };
/** The last finished step of the load, when the first backup began. */
let stepAtStart = 0;
let joinLine = "";
let finalState: Awaited<ReturnType<typeof readState>>;
/** The policies of the hosts, which the load does not change. */
let loadedPolicies: unknown;
/** The body of each version that the source stored, by workload and version. */
const digests = new Map<string, string>();

const until = (what: string, look: () => Promise<unknown>) =>
  eventually(what, look, Boolean, POLL.timeout);
const reach = (nats: NatsServer) => ["--context", nats.keysOf("admin"), "--nats-url", nats.url];
const ringwall = (nats: NatsServer, ...args: string[]) => runAsAdmin({ nats }, args);
const hostRules = ({ directory }: ControlPlane) =>
  readFile(join(directory, "agents", "db-1", "ringwall.nft"), "utf8");

async function readState({ bus }: ControlPlane) {
  const { commits } = await api(bus).call("config.commits", { limit: 1000 }, CALL);
  const { workloads } = await api(bus).call("workload.list", {}, CALL);
  const policies = [...WORKLOADS, ...BUSY].map(async (workload) => {
    // The aggressive collector can delete content that a new head needs. The keeper then requests it.
    const { policy, epoch } = await eventually(
      `the policy of ${workload}`,
      () => api(bus).call("policy.get", { workload }, CALL),
      ({ error }) => error?.code !== "unavailable",
      POLL.timeout,
    );
    return { policy, epoch };
  });
  return {
    commits: commits.toReversed(),
    labels: Object.fromEntries(workloads.map(({ id, labels }) => [id, labels])),
    policies: await Promise.all(policies),
  };
}

/** Gives the busy workloads new labels and addresses, then commits a new rule between them. */
async function change(step: number): Promise<void> {
  await source.operator.reportAll(
    BUSY.map((id, n) => ({
      id,
      labels: { role: "busy", step: `${step}` },
      addresses: [`10.${40 + n}.${step >> 8}.${step & 255}`],
    })),
  );
  const rule = {
    name: "peers",
    peers: [{ workloads: "role=busy" }],
    entries: [{ protocol: "tcp", ports: [`${20_000 + step}`] }],
  };
  await source.operator.commit(
    [document("ruleset", "busy", { kind: "Ruleset", scope: "role=busy", rules: [rule] })],
    `${step}`,
  );
}

async function awaitPolicies({ bus }: ControlPlane, step: number): Promise<void> {
  for (const workload of BUSY) {
    const read = async () =>
      inspect((await api(bus).call("policy.get", { workload }, CALL)).policy, { depth: null });
    await until(`the policy of ${workload}`, async () =>
      (await read()).includes(`${20_000 + step}`),
    );
  }
}

function recordDigests(bus: Bus): void {
  bus.nc.subscribe("rw.version.*", {
    callback(_error, { data }) {
      const record = readVersionRecord({ payload: data });
      for (const { advances, toDigest } of record?.case === "batch" ? record.value.steps : []) {
        for (const { workload, toVersion } of advances)
          digests.set(`${workload} ${toVersion}`, toHex(toDigest));
      }
    },
  });
}

/** Starts NATS without services. */
async function startTarget(servers: number) {
  const stack = new AsyncDisposableStack();
  const nodes = servers === 1 ? [await startNats()] : (await NatsCluster.start()).nodes;
  for (const node of nodes) stack.defer(() => node.stop());
  const [nats] = nodes as [NatsServer];
  const url = nodes.map((node) => node.url).join();
  const bus = stack.adopt(await connectBus({ ...nats.access, url, name: "test" }), (each) =>
    each.close(),
  );
  return { nats, nodes, url, bus, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

/** Connects the source's hosts, with the policies that they have stored, to another control plane. */
async function moveHosts(plane: ControlPlane): Promise<void> {
  const stateDir = join(plane.directory, "agents");
  await cp(join(source.directory, "agents"), stateDir, { recursive: true });
  await plane.add("agent", [
    "--estate",
    join(source.directory, "estate.json"),
    "--state-dir",
    stateDir,
    "--backend",
    "file",
  ]);
}

function withJournal(folder: string): PlaneOptions {
  return { settings: { "control-plane": { environment: { RINGWALL_REVOCATIONS_DIR: folder } } } };
}

/** Gives a control plane its own copy of the source's revocation journal. */
async function copyJournal(): Promise<PlaneOptions> {
  const copy = await mkdtemp(join(directory, "journal-"));
  await cp(join(directory, "journal"), copy, { recursive: true });
  return withJournal(copy);
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-backup-"));
  archives = { loaded: join(directory, "loaded"), final: join(directory, "final") };
  await mkdir(join(directory, "journal"));
  const environment = {
    ...AGGRESSIVE_COLLECTION,
    RINGWALL_REVOCATIONS_DIR: join(directory, "journal"),
  };
  source = await ControlPlane.start({
    workloads: WORKLOADS,
    settings: { "control-plane": { environment } },
  });
  recordDigests(source.bus);
  await settle(source);
  joinLine = await source.must(["token", "create", "--id", "new-1"]);

  let step = 0;
  let isLoaded = true;
  const load = async () => {
    for (; isLoaded && step < 900; step += 1) await change(step + 1);
  };
  const backUp = async () => {
    for (const metric of ["ringwall_content_deleted_total", "ringwall_log_trims_total"]) {
      await until(metric, () => source.process("control-plane").metric(metric));
    }
    stepAtStart = step;
    await source.must(["backup", archives.loaded]);
    isLoaded = false;
  };
  await Promise.all([load(), backUp()]);
  await awaitPolicies(source, step);
  loadedPolicies = (await readState(source)).policies.slice(0, WORKLOADS.length);

  await source.must(["token", "revoke", parseJoinToken(joinLine).login.key.publicKey]);
  await source.operator.revoke("web-2");
  await source.must(["apply", "-f", "-"], rules(5433));
  await until("db-1 has the last change", async () => {
    const text = await hostRules(source);
    return text.includes("5433") && !text.includes("10.30.0.2");
  });
  finalState = await readState(source);
  await source.stop();
  await source.must(["backup", archives.final]);
}, 480_000);

afterAll(() => source?.close());

describe.each([1, 3])("a restore into %i NATS server(s)", { timeout: 480_000 }, (servers) => {
  it("has the history, labels and policies of a backup under load, and keeps later revocations", {
    tags: servers === 1 ? "core" : [],
  }, async () => {
    await using target = await startTarget(servers);
    const { stdout } = await ringwall(target.nats, "restore", archives.loaded, "--json");
    expect(JSON.parse(stdout), stdout).toMatchObject({
      restored: true,
      replicas: servers,
      environment: "prod",
    });
    expect(await diffTopology(target.bus, { replicas: servers })).toEqual([]);
    const journal = await mkdtemp(join(directory, "journal-"));
    await using plane = await ControlPlane.start({
      ...target,
      ...withJournal(journal),
    });
    await plane.ready();

    const { commits, labels, policies } = await readState(plane);
    const step = Number(commits.at(-1)?.message);
    expect(step).toBeGreaterThanOrEqual(stepAtStart);
    expect(commits).toEqual(finalState.commits.slice(0, commits.length));
    expect(labels["db-1"]).toEqual({ app: "shop", role: "db" });
    expect(policies.slice(0, WORKLOADS.length)).toEqual(loadedPolicies);
    await awaitPolicies(plane, step);
    let compared = 0;
    for (const workload of BUSY) {
      expect(Number(labels[workload]?.step)).toBeGreaterThanOrEqual(stepAtStart);
      const { entries } = await api(plane.bus).call("policy.history", { workload }, CALL);
      const restored = entries.filter(
        ({ timeUnixMs }) => timeUnixMs <= Date.parse(JSON.parse(stdout).time),
      );
      expect(restored.map(({ digest }) => toHex(digest))).toEqual(
        restored.map(({ version }) => digests.get(`${workload} ${version}`)),
      );
      compared += restored.length;
    }
    expect(compared).toBeGreaterThan(0);

    await plane.stop();
    await cp(join(directory, "journal"), journal, { recursive: true });
    await plane.startAll();
    await moveHosts(plane);
    await expect.poll(() => plane.operator.state("db-1"), POLL).toBe(AgentState.HELD);
    expect(await hostRules(plane)).toContain("5433");
    await plane.operator.accept(commits.length);
    await expect.poll(() => hostRules(plane), POLL).toContain("5432");
    expect(await hostRules(plane)).not.toContain("10.30.0.2");
    const text = { ...parseJoinToken(joinLine), url: target.url };
    await expect(joinHost({ text, workloads: ["new-1"] })).rejects.toThrow("token-revoked");
  });

  it("resumes after an interruption and a restart of NATS, and holds no host if nothing was lost", async () => {
    await using target = await startTarget(servers);
    await interruptRestore(target.bus);
    await Promise.all(target.nodes.map((node) => node.restart()));
    const outcome = await ringwall(target.nats, "restore", archives.final);
    expect(outcome.code, outcome.stderr).toBe(0);
    expect(outcome.stderr).toMatch(/^(restoring|waiting) /m);
    await using plane = await ControlPlane.start({ ...target, ...(await copyJournal()) });
    await plane.ready();
    await moveHosts(plane);
    await expect.poll(() => plane.operator.state("db-1"), POLL).toBe(AgentState.SYNCED);
    expect(await readState(plane)).toEqual(finalState);
    await plane.must(["backup", join(plane.directory, "again")]);
    await plane.must(["apply", "-f", "-"], rules(5434));
    await expect.poll(() => hostRules(plane), POLL).toContain("5434");
  });
});

async function interruptRestore(bus: Bus): Promise<void> {
  await using archive = await Archive.open(archives.final, JOB);
  const abort = new AbortController();
  const progress = (step: string) => step === "restoring REGISTRY" && abort.abort();
  await expect(
    restore(bus, archive, { installation: undefined, signal: abort.signal, progress }),
  ).rejects.toThrow("interrupted");
}

it("restores into a new installation only while its services are stopped or waiting", async () => {
  await using plane = await ControlPlane.start(await copyJournal());
  await plane.ready();
  await moveHosts(plane);
  await expect.poll(() => plane.operator.state("db-1"), POLL).toBe(AgentState.HELD);
  expect(await plane.ringwall(["restore", archives.final])).toMatchObject({
    code: 6,
    stderr: expect.stringContaining("services are running"),
  });
  await plane.stop(["control-plane"]);
  await interruptRestore(plane.bus);

  const services = plane.process("control-plane");
  services.start();
  await expect.poll(() => services.problem(), POLL).toContain("a restore is unfinished");
  expect(await hostRules(plane)).toContain("5433");

  await plane.must(["restore", archives.final]);
  await expect.poll(() => plane.operator.state("db-1"), POLL).toBe(AgentState.SYNCED);
}, 480_000);

it("stops services that reconnect to a half-restored store", { tags: "core" }, async () => {
  await using plane = await ControlPlane.start(await copyJournal());
  const services = plane.process("control-plane");
  services.freeze();
  await plane.nats.restart();
  await interruptRestore(plane.bus);
  services.thaw();
  const log = () => readFile(join(plane.directory, `${services.name}.log`), "utf8");
  for (const name of SERVICE_NAMES) await expect.poll(log, POLL).toContain(`${name} failed`);
  await expect.poll(() => services.problem(), POLL).toContain("a restore is unfinished");
});

it("refuses a truncated or altered archive, and creates no stream", { tags: "core" }, async () => {
  await using target = await startTarget(1);
  const bytes = await readFile(archives.loaded);
  const middle = bytes.length >> 1;
  for (const damaged of [bytes.subarray(0, -1), bytes.with(middle, bytes.readUInt8(middle) ^ 1)]) {
    await writeFile(join(directory, "damaged"), damaged);
    expect(await ringwall(target.nats, "restore", join(directory, "damaged"))).toMatchObject({
      code: 3,
    });
  }
  expect(await target.bus.jsm.streams.names().next()).toEqual([]);
});

it("lets neither an operator nor a service back up or restore", { tags: "core" }, async () => {
  await using target = await startTarget(1);
  const { nats } = target;
  expect(await ringwall(nats, "restore", archives.final)).toMatchObject({ code: 0 });
  const operator = await createTestPerson(nats.url, "ops", "operator");
  for (const context of [operator, nats.keysOf("version-keeper")]) {
    for (const args of [
      ["backup", join(directory, "denied")],
      ["restore", archives.final],
    ]) {
      expect(await ringwall(nats, "--context", context, ...args)).toMatchObject({ code: 5 });
    }
  }
  expect((await readdir(directory)).join()).not.toContain("denied");
});

it("refuses to back up another environment than --env names", async () => {
  expect(
    await source.ringwall(["backup", join(directory, "other"), "--env", "test"]),
  ).toMatchObject({ code: 6 });
});

it("writes no private key or join line into an archive", { tags: "core" }, async () => {
  await using archive = await Archive.open(archives.loaded, JOB);
  let text = JSON.stringify(archive.summary);
  for (const cut of archive.summary.manifest.streams) {
    for await (const { subject, headers, payload } of archive.records(cut))
      text += ` ${subject} ${headers} ${Buffer.from(payload)}`;
  }
  const { key } = parseJoinToken(joinLine).login;
  expect(text).toContain(key.publicKey);
  expect(holdsSecret(text) || text.includes(key.seed)).toBe(false);
});

it("keeps the previous archive when the new one cannot be written in full", async () => {
  const folder = await mkdtemp(join(directory, "full-"));
  const file = join(folder, "archive");
  await writeFile(file, "previous");
  const command = [NODE, MAIN, ...reach(source.nats), "backup", file];
  const outcome = spawnSync("sh", ["-c", 'ulimit -f 2 && exec "$@"', "sh", ...command], {
    encoding: "utf8",
    env: { ...cleanEnvironment(), NODE_DISABLE_COMPILE_CACHE: "1" },
  });
  expect(outcome).toMatchObject({ status: 2, stderr: expect.stringContaining("can't write") });
  expect(await readdir(folder)).toEqual(["archive"]);
  expect(await readFile(file, "utf8")).toBe("previous");
});
