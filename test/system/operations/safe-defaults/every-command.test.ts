import { join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { AgentState } from "@ringwall/wire";
import { describe, expect, it, onTestFinished } from "vitest";
import { allCommands, commandPath } from "../../../../packages/operator/cli/src/command-tree.ts";
import { buildProgram } from "../../../../packages/operator/cli/src/program.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { ADMITTED, rules, settle, WORKLOADS } from "../../../support/plane/estate.ts";
import { recordFlows } from "../../../support/plane/recorded-flows.ts";
import { HARMLESS, type Hazard, RECOVERIES, ruleset, WRITERS } from "./commands.ts";

it("lists every command of the program exactly once", { tags: "core" }, async () => {
  const sink = { write: () => true };
  const { signal: interrupted } = new AbortController();
  const context = { stdout: sink, stderr: sink, environment: {}, interrupted };
  const runnable = allCommands(await buildProgram(context, sink)).filter(
    (command) => command.commands.length === 0 || command.registeredArguments.length > 0,
  );
  const listed = [
    ...new Set(Object.values(WRITERS).map(({ command }) => command)),
    ...Object.keys(RECOVERIES),
    ...Object.values(HARMLESS).flat(),
  ];
  expect(listed.sort()).toEqual(runnable.map(commandPath).sort());
});

/** Starts a control plane with a prepared pair for each writer that the hazard can concern. */
async function start(hazard: Hazard, titles = Object.keys(WRITERS)) {
  const writers = Object.entries(WRITERS).filter(
    ([title, { exempt }]) => titles.includes(title) && !exempt?.[hazard],
  );
  const plane = await ControlPlane.start({ workloads: writers.map((_, at) => `db-${at}`) });
  onTestFinished(() => plane.close());
  const run = async (line: string, stdin?: string) =>
    JSON.parse(await plane.must([...line.split(" "), "--json"], stdin));
  const force = (line: string, stdin?: string) => run(`${line} --no-wait --override set-up`, stdin);
  const cases = [];
  for (const [at, [title, writer]] of writers.entries()) {
    const [web, db, webAddress] = [`web-${at}`, `db-${at}`, `10.40.0.${at + 1}`];
    const pair = { web, db, webAddress, folder: join(plane.directory, db), force, run };
    if (writer.register) await writer.register(pair);
    else
      await plane.operator.reportAll([{ id: web, labels: { role: web }, addresses: [webAddress] }]);
    await force(`workload admit ${db} role=${db} ${ADMITTED.join(" ")}`);
    await force("apply -", ruleset(pair, 5432));
    await force(`mode ${db} enforced`);
    cases.push({ title, pair, args: `${writer.command} ${await writer.prepare(pair)}`.split(" ") });
  }
  const isSynced = ({ workload, state }) =>
    workload.startsWith("db-") && state === AgentState.SYNCED;
  await expect
    .poll(async () => (await plane.operator.statuses()).filter(isSynced), { timeout: 120_000 })
    .toHaveLength(writers.length);
  await plane.must(["apply", "-", "--wait"], ruleset({ web: "none", db: "none" }, 1));
  return { plane, cases, force };
}

/** Runs every case, and expects that each is refused with these words and writes nothing. */
async function expectRefusals(
  { plane, cases }: Awaited<ReturnType<typeof start>>,
  code: number,
  words: (pair: { web: string; db: string }) => RegExp,
) {
  const state = async () => [
    (await plane.operator.head())?.inputs,
    JSON.parse(await plane.must(["get", "workloads", "--json"])).workloads.map(({ id, labels }) => [
      id,
      labels,
    ]),
  ];
  const before = await state();
  const printed = new Map<string, string>();
  for (const { title, pair, args } of cases) {
    const outcome = await plane.asTyped(args);
    expect.soft(outcome, title).toMatchObject({ code, stderr: expect.stringMatching(words(pair)) });
    printed.set(title, outcome.stderr);
  }
  expect(await state()).toEqual(before);
  return printed;
}

describe("without flags, a command that writes", { timeout: 600_000 }, () => {
  it("exits with 7 and names the enforced host whose agent is down", async () => {
    const walk = await start("agent down");
    const { plane, cases } = walk;
    await plane.process("agent").kill();
    const outcomes = await Promise.all(cases.map(({ args }) => plane.asTyped(args)));
    for (const [at, { title, pair }] of cases.entries()) {
      expect.soft(outcomes[at], title).toMatchObject({
        code: EXIT_CODES["not-converged"],
        stderr: expect.stringMatching(new RegExp(`\\b${pair.db}\\b`)),
      });
    }
  });

  it("is refused if it cuts a recorded flow, and prints the command that goes ahead", async () => {
    const walk = await start("recorded flow");
    const { plane, cases } = walk;
    for (const { pair } of cases) await recordFlows(plane.bus, 1, false, pair.db, pair.webAddress);
    const named = ({ web, db }) => new RegExp(`${web}\\S* (called|→) ${db} .*5432/tcp`);
    const printed = await expectRefusals(walk, EXIT_CODES.invalid, named);
    for (const [title, stderr] of printed) {
      const [, line = ""] = /run: ringwall (.*)/.exec(stderr) ?? [];
      expect.soft(await plane.asTyped(line.split(" ")), title).toMatchObject({ code: 0 });
    }
  });

  it("is refused if it breaks a connection test", async () => {
    const walk = await start("failing test");
    const tests = walk.cases.map(
      ({ pair: { web, db } }) => `{ from: role=${web}, to: role=${db}, allowed: [5432/tcp] }`,
    );
    await walk.plane.must(
      ["apply", "-"],
      `{ kind: ConnectionTests, name: all, tests: [${tests}] }`,
    );
    const failed = ({ web }) =>
      new RegExp(`(does not pass from|no workload matches role=).*${web}`);
    await expectRefusals(walk, EXIT_CODES.invalid, failed);
  });

  it("is refused if it would cancel a part of an automatic rollback", async () => {
    const walk = await start("waiting commit");
    const documents = walk.cases.flatMap(({ pair }) => [
      ruleset(pair, 5434),
      `{ kind: Inventory, name: ${pair.web}, workload: ${pair.web}, labels: { rack: r7 } }`,
      `{ kind: Inventory, name: ${pair.db}, workload: ${pair.db}, mode: simulation }`,
    ]);
    const apply = "apply - --confirm-within 1h --owner shop --allow-drift set-up";
    await walk.force(apply, documents.join("\n---\n"));
    await expectRefusals(
      walk,
      EXIT_CODES.refused,
      () => /awaits confirmation|later commits have changed/,
    );
  });

  it("exits with 7 if it accepts a restored state that an enforced host lacks", async () => {
    await using plane = await ControlPlane.start({ workloads: WORKLOADS });
    const { nats } = plane;
    await settle(plane);
    await nats.kill();
    const copy = await nats.backup();
    await nats.restart();
    await plane.answering();
    await plane.must(["apply", "-", "--wait=120"], rules(5433));
    await nats.kill();
    await nats.restore(copy);
    await nats.restart();
    await plane.answering();
    const listed = () => plane.must(["get", "workloads", "db-1"]);
    await expect.poll(listed, { timeout: 120_000 }).toContain("HELD");
    await plane.process("agent").kill();
    expect(await plane.asTyped(["accept-state", "--expect-commits", "1"])).toMatchObject({
      code: EXIT_CODES["not-converged"],
      stderr: expect.stringContaining("db-1: "),
    });
  });

  it("is refused by a healthy control plane if it is meant for a recovery", async () => {
    await using plane = await ControlPlane.start();
    await plane.must(["apply", "-"], "{ kind: Service, name: web, ports: [80] }");
    for (const { line } of Object.values(RECOVERIES))
      expect
        .soft(await plane.asTyped(line.split(" ")), line)
        .toMatchObject({ code: EXIT_CODES.refused });
  });
});

describe("workload deregister", () => {
  it("refuses a host that is connected or can still log in, and audits an override", async () => {
    await using plane = await ControlPlane.start({ workloads: ["web-1"] });
    await plane.must(["workload", "admit", "web-1", ...ADMITTED]);
    await plane.must(["apply", "-", "--wait"], "{ kind: Service, name: web, ports: [80] }");
    await plane.synced(1);
    const remove = (...flags: string[]) =>
      plane.asTyped(["workload", "deregister", "web-1", ...flags]);
    expect(await remove()).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("web-1 is connected"),
    });
    await plane.stop(["agent"]);
    await expect
      .poll(() => remove(), { timeout: 60_000 })
      .toMatchObject({
        code: 6,
        stderr: expect.stringMatching(/can still log in.*--keys/s),
      });
    expect(await remove("--override", "the disk is wiped")).toMatchObject({ code: 0 });
    await expect.poll(() => plane.must(["audit"])).toContain("web-1, override: the disk is wiped");
  });
});

it("plan lists the flow guard's refusal, and a dry run previews the change before it fails", async () => {
  const walk = await start("recorded flow", ["apply --repo"]);
  const [{ pair, args }] = walk.cases;
  await recordFlows(walk.plane.bus, 1, false, pair.db, pair.webAddress);
  const planned = await walk.plane.must(["plan", "--repo", pair.folder, "--env", "prod"]);
  expect(planned).toMatch(/stops the apply: this would cut recorded traffic\n +web-0 → db-0 /);
  expect(await walk.plane.asTyped([...args, "--dry-run"])).toMatchObject({
    code: EXIT_CODES.invalid,
    stdout: expect.stringContaining("closes 1"),
    stderr: expect.stringMatching(/run: ringwall (?!.*--dry-run).* --override REASON\n/),
  });
});
