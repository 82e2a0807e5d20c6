import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { HEADER, STREAMS } from "@ringwall/streams";
import { AGENT_KEY, eventually, type NatsServer, testKeys } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";
import { allCurrent, leaderOf, NatsCluster } from "../../support/chaos/nats-cluster.ts";
import { advisedCommands } from "../../support/docs/advice.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 120_000;
const WORKLOADS = ["web", "spare"];
const THREE_COPIES = STREAMS.map(() => 3);

/** Advice that cannot be run here, with the reason why it leaves the streams alone. */
const NOT_RUN: Readonly<Record<string, string>> = {
  "doctor --host": "reads only the machine that it runs on",
  "agent drain": "writes only a file of the local agent",
  "keys init": "writes only files",
  "server replace": "needs a fourth machine; test/release/install checks the replicas after it",
};

/** Advice that leaves out an argument, or that runs on into a sentence. */
const COMPLETED: Readonly<Record<string, string>> = {
  "agent revoke": "agent revoke spare",
  "alerts test": "alerts test none",
  backup: "backup FILE",
  "workload deregister": "workload deregister spare",
};
const SENTENCE = / (?:shows|with) .*/;

function inventory(mode: string): string {
  return `kind: Inventory\nname: all\nselector:\n  app: [shop]\nmode: ${mode}\n`;
}

/** The values of the placeholders. One that is missing here fails the test. */
async function placeholders(plane: ControlPlane): Promise<Readonly<Record<string, string>>> {
  const keys = await testKeys();
  const folder = join(plane.directory, "policy");
  mkdirSync(folder);
  writeFileSync(join(folder, "all.yaml"), inventory("simulation"));
  return {
    ID: "spare",
    NAME: "web",
    HOST: "web",
    CALLER: "web",
    SERVICE: "shop/api",
    ADDRESS: "10.30.0.9",
    TEXT: "gone",
    SINK: "none",
    RULESET: "none",
    N: "1",
    KEYS: keys,
    FOLDER: folder,
    FILE: join(plane.directory, "backup"),
    DIR: join(plane.directory, "backups"),
    id: "web",
    host: "web",
    "sink.name": "none",
    directory: keys,
  };
}

function toArguments(advice: string, values: Readonly<Record<string, string>>): string[] {
  const words = (COMPLETED[advice] ?? advice.replace(SENTENCE, "")).match(/"[^"]*"|\S+/g) ?? [];
  return words.map((quoted) => {
    const word = quoted.replaceAll('"', "");
    const [, variable, capitals] = /^(?:\$\{(.*)\}|\$?([A-Z]+)…?)$/.exec(word) ?? [];
    const name = variable ?? capitals;
    return name === undefined ? word : (values[name] ?? expect.fail(`no value for: ${advice}`));
  });
}

async function startPlane(stack: AsyncDisposableStack, serviceArgs: readonly string[] = []) {
  const cluster = stack.adopt(await NatsCluster.start(), (each) => each.stop());
  const [nats] = cluster.nodes as [NatsServer];
  const settings = { "control-plane": { args: [...serviceArgs] } };
  const plane = stack.use(
    await ControlPlane.start({ nats, url: cluster.url, settings, workloads: WORKLOADS }),
  );
  for (const id of WORKLOADS)
    await plane.must(["workload", "admit", id, "--key", AGENT_KEY, "app=shop"]);
  for (const mode of ["simulation", "visibility"]) {
    const text = inventory(mode);
    await plane.operator.commit([{ path: "policy/inventory/all/inventory.yaml", text }], mode);
  }
  await plane.synced(WORKLOADS.length);
  return { cluster, plane };
}

function replicaCounts({ bus }: ControlPlane): Promise<number[]> {
  return Promise.all(
    STREAMS.map(async (name) => {
      const { config } = await bus.jsm.streams.info(bus.names.stream(name));
      return config.num_replicas;
    }),
  );
}

/** Destroys the store of the server that leads CONFIG, and expects the same history afterwards. */
async function expectHistorySurvives(cluster: NatsCluster, plane: ControlPlane): Promise<void> {
  const history = async () => (await plane.ringwall(["history", "--json"])).stdout;
  const before = await history();
  expect(before).toContain("simulation");
  const server = cluster.named(await leaderOf(plane.bus, plane.bus.names.stream("CONFIG")));
  await server.kill();
  renameSync(join(server.storeDir, "jetstream"), join(server.storeDir, "jetstream.lost"));
  await server.restart();
  // New services know only what the streams hold.
  await plane.stop(["control-plane"]);
  await plane.startAll();
  await allCurrent(plane.bus);
  await eventually("the same history", history, (text) => text === before, DEADLINE_MS);
}

describe("three servers", { timeout: 900_000 }, () => {
  it("keep three copies through every command that the runbook and doctor advise", async () => {
    await using stack = new AsyncDisposableStack();
    const { cluster, plane } = await startPlane(stack);
    expect(await replicaCounts(plane)).toEqual(THREE_COPIES);
    const values = await placeholders(plane);
    const advised = advisedCommands();
    expect(advised).toContain("topology apply");
    for (const advice of advised) {
      if (Object.keys(NOT_RUN).some((start) => advice.startsWith(start))) continue;
      const { code, stderr } = await plane.ringwall(toArguments(advice, values));
      // A command may find nothing to do here, but it must have been understood.
      expect.soft(code, `${advice}\n${stderr}`).not.toBe(EXIT_CODES.usage);
      expect(await replicaCounts(plane), advice).toEqual(THREE_COPIES);
    }
    await allCurrent(plane.bus);
    await expectHistorySurvives(cluster, plane);
  });

  it("report streams with one copy, and the advised command replicates every record", async () => {
    await using stack = new AsyncDisposableStack();
    const { cluster, plane } = await startPlane(stack, ["--replicas", "1"]);
    const { jsm, names, nc } = plane.bus;
    const former = names.content("f".repeat(64), 0);
    await nc.request(former, "a former policy");
    const { state } = await jsm.streams.info(names.stream("CONTENT"), { subjects_filter: ">" });
    const readContent = () =>
      Promise.all(
        Object.keys(state.subjects ?? {}).map(async (last_by_subj) => {
          const record = await jsm.streams.getMessage(names.stream("CONTENT"), { last_by_subj });
          return [record?.data, record?.header.get(HEADER.count)];
        }),
      );
    const content = await readContent();
    expect(content.length).toBeGreaterThan(1);

    const doctor = await plane.ringwall(["doctor"]);
    expect(doctor.code, doctor.stdout).toBe(EXIT_CODES.refused);
    const check = async () => (await plane.ringwall(["status", "--check"])).code;
    await eventually("the failed check", check, (code) => code === EXIT_CODES.refused, DEADLINE_MS);
    const [, advice = ""] = /`ringwall (topology [^`]*)`/.exec(doctor.stdout) ?? [];
    await plane.must(advice.split(/\s+/));

    expect(await replicaCounts(plane)).toEqual(THREE_COPIES);
    expect(await readContent()).toEqual(content);
    expect(await plane.must(["topology", "diff"])).toContain("up to date");
    await eventually("the passed check", check, (code) => code === 0, DEADLINE_MS);
    await expectHistorySurvives(cluster, plane);
  });

  it("lower the replicas only with --lower-replicas, and change nothing when they refuse", async () => {
    await using stack = new AsyncDisposableStack();
    const { plane } = await startPlane(stack);
    const { jsm, names } = plane.bus;
    await jsm.streams.update(names.stream("CONFIG"), { max_bytes: 2 ** 24 });
    const before = await plane.must(["topology", "diff"]);
    for (const [count, reason] of [
      ["1", "add --lower-replicas"],
      ["5", "can't place 5 replicas"],
    ] as const) {
      const { code, stderr } = await plane.ringwall(["topology", "apply", "--replicas", count]);
      expect([code, stderr]).toEqual([EXIT_CODES.refused, expect.stringContaining(reason)]);
      expect(await plane.must(["topology", "diff"])).toBe(before);
    }
    await plane.must(["topology", "apply", "--replicas", "1", "--lower-replicas"]);
    expect(await replicaCounts(plane)).toEqual(STREAMS.map(() => 1));
    await plane.must(["topology", "apply"]);
    expect(await replicaCounts(plane)).toEqual(THREE_COPIES);
  });
});
