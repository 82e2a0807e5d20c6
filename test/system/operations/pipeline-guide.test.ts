import { execFile } from "node:child_process";
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { parse } from "yaml";
import { cleanEnvironment, MAIN, NODE } from "../../support/cli/command.ts";
import { askedFiles, commandBlocks } from "../../support/docs/commands.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const PAGE = "docs/policies/ci.md";
const ENVIRONMENTS = ["staging", "prod"];
const { jobs } = parse(askedFiles(PAGE)[0].text);
const block = (name) => commandBlocks().find((each) => each.name === `teams=${name}`).text;

/** Stands in for GitHub: artifacts and comments are files in the team's folder. */
const GH = `case "$1 $2" in
  "run download") cp "$HUB/$4" estate.json ;;
  "pr comment") cp "$5" "$HUB/comment-$RINGWALL_ENVIRONMENT" ;;
  "pr create") git branch --show-current > "$HUB/pull-request" ;;
  *) exit 1 ;;
esac`;

const planes: Record<string, ControlPlane> = {};
let home = "";
let runs = 0;

function shell(text, cwd, variables = {}) {
  const environment = cleanEnvironment();
  const PATH = [join(home, "bin"), environment.PATH].join(delimiter);
  const env = { ...environment, HOME: home, PATH, ...variables };
  return new Promise<{ code: number; said: string }>((resolve) => {
    execFile("bash", ["--norc", "-e", "-c", text], { cwd, env }, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), said: `${stdout}${stderr}` }),
    );
  });
}

async function must(text, cwd = home, variables = {}) {
  const { code, said } = await shell(text, cwd, variables);
  expect(code, `${text}\n${said}`).toBe(0);
  return said;
}

/** Runs a job's steps as GitHub would, in a fresh clone. */
async function runJob(name, team, environment, branch = "main") {
  const cwd = join(home, `run-${++runs}`, team);
  await must(`git clone -q -b ${branch} ${team} ${cwd}`);
  const values = {
    "matrix.env": environment,
    "github.event.number": "1",
    "secrets.RINGWALL_KEYS": readFileSync(join(home, environment, `${team}-ci.secret`), "utf8"),
  };
  const expand = (text) => text.replace(/\$\{\{ (\S+) \}\}/g, (_, key) => values[key]);
  const HUB = join(home, `${team}-hub`);
  const outcome = { failed: false, said: "" };
  for (const step of jobs[name].steps) {
    const isDue = { "always()": true, "failure()": outcome.failed }[step.if] ?? !outcome.failed;
    const upload = step.uses?.includes("upload") && `cp ${step.with.path} ${HUB}/${step.with.name}`;
    if (!isDue || !(step.run || upload)) continue;
    const variables = Object.entries({ ...jobs[name].env, ...step.env });
    const { code, said } = await shell(expand(step.run ?? upload), cwd, {
      ...Object.fromEntries(variables.map(([key, value]) => [key, expand(value)])),
      HUB,
    });
    outcome.failed ||= code !== 0;
    outcome.said += said;
  }
  return outcome;
}

async function passes(...job: Parameters<typeof runJob>) {
  const { failed, said } = await runJob(...job);
  expect(failed, said).toBe(false);
}

function edit(team, from, to) {
  for (const name of globSync("gateways/*/resources/**/*.yaml", { cwd: join(home, team) })) {
    const file = join(home, team, name);
    writeFileSync(file, readFileSync(file, "utf8").replace(from, to));
  }
}

beforeAll(async () => {
  for (const name of ENVIRONMENTS) {
    const settings = { "control-plane": { environment: { RINGWALL_ENVIRONMENT: name } } };
    planes[name] = await ControlPlane.start({ settings });
  }
  home = join(planes.prod.directory, "home");
  mkdirSync(join(home, "bin"), { recursive: true });
  const programs = { ringwall: `exec '${NODE}' '${MAIN}' "$@"`, gh: GH, npm: "" };
  for (const [name, text] of Object.entries(programs)) {
    writeFileSync(join(home, "bin", name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  await must("git config --global user.name test; git config --global user.email t@example.com");
  await must(block("repos"));
  for (const name of ENVIRONMENTS) {
    mkdirSync(join(home, name));
    const { nats } = planes[name];
    const variables = { KEYS: nats.keysOf(""), RINGWALL_NATS_URL: nats.url };
    await must(block("keys"), join(home, name), variables);
  }
  edit("search", /^(scope: | {2}- from: | {4}to: )/gm, "$1team=search ");
  for (const team of ["shop", "search"]) {
    await must(
      `mkdir ../${team}-hub; git init -q -b main; git add -A; git commit -qm Start`,
      join(home, team),
    );
    for (const name of ENVIRONMENTS) await passes("apply", team, name);
  }
}, 600_000);

afterAll(() => Promise.all(Object.values(planes).map((plane) => plane.close())), 60_000);

it("a pull request that opens a port to the outside fails, and its comment says why", async () => {
  const search = join(home, "search");
  await planes.prod.operator.report({
    id: "api-1",
    labels: { team: "search", role: "api" },
    addresses: ["10.1.0.1"],
  });
  await passes("nightly", "search", "prod");
  await must("git switch -qc wide", search);
  edit("search", "- workloads: role=web", "- cidr: 0.0.0.0/0");
  await must("git commit -qam Widen; git switch -q main", search);
  expect(await runJob("plan", "search", "prod", "wide")).toMatchObject({ failed: true });
  expect(readFileSync(join(home, "search-hub/comment-prod"), "utf8")).toContain(
    "would-open-outside",
  );
  await passes("plan", "search", "prod");
}, 300_000);

it("a team's pipeline cannot open another team's hosts", async () => {
  const search = join(home, "search");
  await must("git switch -qc grab", search);
  edit("search", "scope: team=search ", "scope: ");
  await must("git commit -qam Grab; git switch -q main", search);
  const { failed, said } = await runJob("apply", "search", "staging", "grab");
  expect([failed, said]).toEqual([true, expect.stringContaining("has the scope team=search")]);
}, 300_000);

it("a live change fails one nightly job, until its pull request is merged", async () => {
  await planes.prod.must(["label", "api-1", "tier=gold"]);
  await passes("nightly", "search", "prod");
  await passes("nightly", "shop", "staging");
  expect(existsSync(join(home, "shop-hub/pull-request"))).toBe(false);
  expect(await runJob("nightly", "shop", "prod")).toMatchObject({ failed: true });
  const changed = await must(
    'git merge -q "$(cat ../shop-hub/pull-request)"; git show --name-only',
    join(home, "shop"),
  );
  expect(changed).toContain("modes/prod/resources/policy/inventory/api-1");
  for (const name of ENVIRONMENTS) await passes("apply", "shop", name);
  await passes("nightly", "shop", "prod");
  expect(await planes.prod.must(["history"])).toContain("Keep live changes");
  expect(await planes.staging.must(["history"])).not.toContain("Keep live changes");
}, 300_000);
