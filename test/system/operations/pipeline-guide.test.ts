import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { cleanEnvironment, MAIN, NODE } from "../../support/cli/command.ts";
import { askedFiles, commandBlocks } from "../../support/docs/commands.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { recordFlows } from "../../support/plane/recorded-flows.ts";
import { GitHubRepository, REPOSITORY_ID } from "./github-api.ts";
import { Runner, shell, type Trigger } from "./github-runner.ts";

const ENVIRONMENTS = ["staging", "prod"];
const TEAMS = ["shop", "search"];
const [WORKFLOW] = askedFiles("docs/policies/ci.md");
const { jobs } = parse(WORKFLOW.text);
const block = (name) => commandBlocks().find((each) => each.name === `teams=${name}`).text;

const planes: Record<string, ControlPlane> = {};
const hub: Record<string, GitHubRepository> = {};
let scratch = "";
let home = "";
let runner: Runner;

/** Runs a script on a team member's machine. */
async function must(text, folder = "", variables = {}) {
  const environment = cleanEnvironment();
  const PATH = [join(home, "bin"), environment.PATH].join(delimiter);
  const env = { ...environment, HOME: home, PATH, ...variables };
  const { failed, said } = await shell(text, join(home, folder), env);
  expect(failed, `${text}\n${said}`).toBe(false);
  return said;
}

/** Lists the files with keys. Skips the installed packages, whose sources have the same words. */
const findKeys = (folder) =>
  must("grep -rl 'NKEY SEED' --exclude-dir={action,ringwall-cli} || [ $? = 1 ]", folder);

/** Runs the workflow, checks which jobs ran and passed, and returns their output. */
async function run(team, trigger: Trigger, expected: Record<string, "passes" | "fails">) {
  const outcomes = Object.entries(await runner.run(jobs, hub[team], trigger));
  const said = outcomes.map(([, outcome]) => outcome.said).join("");
  const results = outcomes.map(([name, { failed }]) => [name, failed ? "fails" : "passes"]);
  expect(Object.fromEntries(results), said).toEqual(expected);
  expect(await findKeys("../runner")).toBe("");
  expect(readdirSync(join(runner.path, "temp")).filter((it) => it !== "ringwall-cli")).toEqual([]);
  return said;
}

const plan = (team, branch, prod, more = {}) =>
  run(team, { event: "pull_request", branch, only: "prod", ...more }, { prod });
const nightly = (team, prod) => run(team, { event: "schedule", only: "prod" }, { prod });
const applyAll = (team) => run(team, { event: "push" }, { staging: "passes", prod: "passes" });

function edit(team, from, to) {
  for (const name of globSync("gateways/*/resources/**/*.yaml", { cwd: join(home, team) })) {
    const file = join(home, team, name);
    writeFileSync(file, readFileSync(file, "utf8").replace(from, to));
  }
}

/** Pushes a branch that differs from `start` by one replacement. */
async function propose(team, branch, from, to, start = "main") {
  await must(`git switch -qc ${branch} ${start}`, team);
  edit(team, from, to);
  await must(`git commit -qam ${branch}; git push -q origin ${branch}; git switch -q main`, team);
}

const merge = (team, branch) =>
  must(`git fetch -q; git merge -q origin/${branch}; git push -q origin main`, team);

beforeAll(async () => {
  for (const name of ENVIRONMENTS) {
    const settings = { "control-plane": { environment: { RINGWALL_ENVIRONMENT: name } } };
    planes[name] = await ControlPlane.start({ settings });
  }
  scratch = await mkdtemp(join(tmpdir(), "pipeline-"));
  home = join(scratch, "home");
  runner = new Runner(join(scratch, "runner"));
  mkdirSync(join(home, "bin"), { recursive: true });
  const program = `#!/bin/sh\nexec '${NODE}' '${MAIN}' "$@"\n`;
  writeFileSync(join(home, "bin/ringwall"), program, { mode: 0o755 });
  await must("git config --global user.name test; git config --global user.email t@example.com");
  await must(block("repos"));
  edit("search", /^(scope: | {2}- from: | {4}to: )/gm, "$1team=search ");
  for (const team of TEAMS) {
    hub[team] = await new GitHubRepository(join(home, `${team}.git`)).start();
    mkdirSync(join(home, team, ".github/workflows"), { recursive: true });
    writeFileSync(join(home, team, WORKFLOW.name), WORKFLOW.text);
    // shop's first pull request adds everything, and search's adds only the workflow.
    const start = team === "search" ? "git add gateways targets" : "";
    await must(
      `git init -q -b main; git remote add origin ${hub[team].path}; ${start}
      git commit -q --allow-empty -m Start; git switch -qc first; git add -A; git commit -qm First
      git push -q origin main first; git switch -q main`,
      team,
    );
  }
  for (const name of ENVIRONMENTS) {
    mkdirSync(join(home, name));
    const { nats } = planes[name];
    await must(block("keys"), name, { KEYS: nats.keysOf(""), RINGWALL_NATS_URL: nats.url });
    for (const team of TEAMS) {
      const RINGWALL_KEYS = readFileSync(join(home, name, `${team}-ci.secret`), "utf8");
      hub[team].secrets[name] = { RINGWALL_KEYS };
    }
    expect(await findKeys(name)).toContain("shop-ci/");
    // The jobs must work with the secret alone.
    await must(`rm -r ${name}`);
  }
}, 600_000);

afterEach(() => {
  for (const repository of Object.values(hub)) repository.failing = undefined;
});

afterAll(async () => {
  for (const repository of Object.values(hub)) repository.close();
  await Promise.all(Object.values(planes).map((plane) => plane.close()));
  await rm(scratch, { recursive: true, force: true });
}, 600_000);

// The tests tell one story, in order, on one runner. After each run, no key may be left on it.
describe("the guide's workflow", { timeout: 600_000 }, () => {
  it("only validates a repo's first pull request, and says so", async () => {
    const first = { event: "pull_request", branch: "first" };
    await run("shop", first, { staging: "passes", prod: "passes" });
    await plan("search", "first", "passes");
    for (const team of TEAMS) {
      expect(hub[team].comments.at(-1)).toMatch(/Not checked:.*--fail-on.*no problems found/s);
    }
    await propose("shop", "invalid", "scope:", "scoop:", "first");
    await plan("shop", "invalid", "fails");
    expect(hub.shop.comments.at(-1)).toContain("scoop");
  });

  it("does not take an API failure for a missing snapshot", async () => {
    hub.shop.failing = /artifacts/;
    await plan("shop", "first", "fails");
    expect(hub.shop.comments.at(-1)).toContain("Nothing was checked");
  });

  it("installs the CLI from the action's checkout, and applies with it", async () => {
    await merge("shop", "first");
    await run("shop", { event: "push", only: "staging", install: true }, { staging: "passes" });
    expect(await planes.staging.must(["history"])).toContain("First");
    expect(existsSync(join(runner.path, "action/.tools")), "a Node was downloaded").toBe(false);
    expect(await must("find home -type f; git -C workspace status -s", "../runner")).toBe("");
  });

  it("applies two repos to both environments on one runner", async () => {
    await merge("search", "first");
    for (const team of TEAMS) await applyAll(team);
    expect(hub.search.artifacts.map(({ name }) => name)).toEqual(["estate-staging", "estate-prod"]);
  });

  it("refuses keys in a pull request, and an apply without valid keys", async () => {
    const inputs = { keys: hub.shop.secrets.prod.RINGWALL_KEYS };
    expect(await plan("shop", "first", "fails", { inputs })).toContain("must not get keys");
    const apply = (keys) => run("shop", { event: "push", inputs: { keys } }, { staging: "fails" });
    expect(await apply("")).toContain("keys is empty");
    expect(await apply(inputs.keys.slice(0, -20))).toContain("Store the secret again");
    const other = await run("shop", { event: "pull_request_target" }, { staging: "fails" });
    expect(other).toContain("not on pull_request_target");
  });

  it("fails a pull request that opens a port to the outside, and says why", async () => {
    await planes.prod.operator.report({
      id: "api-1",
      labels: { team: "search", role: "api" },
      addresses: ["10.1.0.1"],
    });
    await nightly("search", "passes");
    await propose("search", "wide", "[role=web]", "[0.0.0.0/0]");
    await plan("search", "wide", "fails");
    expect(hub.search.comments.at(-1)).toContain("would-open-outside");
  });

  it("ignores snapshots from pull requests, forks and tags", async () => {
    const file = join(home, "estate.json");
    writeFileSync(file, "not a snapshot");
    const head = { head_branch: "main", head_sha: hub.search.commitOf("main") };
    const trusted = { event: "push", ...head, head_repository_id: REPOSITORY_ID };
    for (const difference of [
      { event: "pull_request" },
      { head_repository_id: REPOSITORY_ID + 1 },
      { head_branch: "wide" },
      { head_sha: hub.search.commitOf("wide") },
    ]) {
      hub.search.upload("estate-prod", file, { ...trusted, ...difference });
    }
    // A fork's token cannot comment.
    hub.search.failing = /comments/;
    writeFileSync(join(runner.path, "summary.md"), "");
    await plan("search", "main", "passes");
    expect(readFileSync(join(runner.path, "summary.md"), "utf8")).toContain("search for prod");
  });

  it("fails a pull request once the snapshots have expired", async () => {
    for (const artifact of hub.search.artifacts) artifact.expired = true;
    await plan("search", "wide", "fails");
    expect(hub.search.comments.at(-1)).toMatch(/Not checked.*has expired/s);
  });

  it("uploads no snapshot in a public repository, unless an input allows it", async () => {
    const manual = { event: "workflow_dispatch", only: "prod" };
    const uploads = async (trigger: Trigger) => {
      const before = hub.search.artifacts.length;
      await run("search", trigger, { prod: "passes" });
      return hub.search.artifacts.length - before;
    };
    hub.search.failing = /policy$/;
    expect(await uploads({ event: "push", only: "prod" })).toBe(0);
    hub.search.failing = undefined;
    hub.search.isPrivate = false;
    expect(await uploads(manual)).toBe(0);
    expect(await uploads({ event: "schedule", only: "prod" })).toBe(0);
    expect(await uploads({ ...manual, inputs: { "public-snapshot": "true" } })).toBe(1);
    hub.search.isPrivate = true;
  });

  it("plans in a merge queue, with the snapshot of a manual run and without a comment", async () => {
    const comments = hub.search.comments.length;
    await run("search", { event: "merge_group", only: "prod" }, { prod: "passes" });
    const queued = { event: "merge_group", branch: "wide", only: "prod" };
    expect(await run("search", queued, { prod: "fails" })).toContain("would-open-outside");
    expect(hub.search.comments).toHaveLength(comments);
  });

  it("cannot open another team's hosts, and does not go on to prod", async () => {
    await propose("search", "grab", "scope: team=search ", "scope: ");
    const said = await run("search", { event: "push", branch: "grab" }, { staging: "fails" });
    expect(said).toContain("has the scope team=search");
  });

  it("passes quoted arguments to the apply, and expands nothing", async () => {
    await propose("shop", "narrow", "[role=web]", "[role=web tier=front]");
    await merge("shop", "narrow");
    const inputs = { arguments: `--message "two $(words) *"` };
    await run("shop", { event: "push", inputs }, { staging: "passes", prod: "passes" });
    expect(await planes.prod.must(["history"])).toContain("two $(words) *");
  });

  it("does not take a merge for drift in a nightly job that started before it", async () => {
    const late = { event: "schedule", only: "prod", commit: hub.shop.commitOf("main^") };
    await run("shop", late, { prod: "passes" });
    expect(hub.shop.pulls).toEqual([]);
  });

  it("fails every night while there is drift, and keeps one pull request current", async () => {
    await planes.prod.must(["label", "api-1", "tier=gold"]);
    await nightly("search", "passes");
    hub.shop.failing = /pulls$/;
    expect(await nightly("shop", "fails")).toContain("Allow GitHub Actions to create");
    hub.shop.failing = undefined;
    await run("shop", { event: "schedule" }, { staging: "passes", prod: "fails" });
    const proposed = hub.shop.commitOf("drift-prod");
    expect(await nightly("shop", "fails")).toContain("Pull request #1 proposes");
    expect(hub.shop.commitOf("drift-prod")).toBe(proposed);
    await planes.prod.must(["label", "api-1", "tier=silver"]);
    await nightly("shop", "fails");
    const changed = await must("git show drift-prod", "shop.git");
    expect(changed).toMatch(/modes\/prod\/resources\/policy\/inventory\/api-1.*silver/s);
    expect(hub.shop.pulls).toMatchObject([{ head: "drift-prod", base: "main", state: "open" }]);
    expect(hub.search.pulls).toEqual([]);
  });

  it("keeps a reviewer's commit, and passes once the drift is merged", async () => {
    await must("git fetch -q", "shop");
    await propose("shop", "review", /^scope:/m, "# Reviewed\nscope:", "origin/drift-prod");
    await must("git push -q origin review:drift-prod", "shop");
    expect(await nightly("shop", "fails")).toContain("was not updated");
    expect(hub.shop.commitOf("drift-prod")).toBe(hub.shop.commitOf("review"));
    await merge("shop", "drift-prod");
    await applyAll("shop");
    await nightly("shop", "passes");
    expect(hub.shop.pulls).toMatchObject([{ state: "closed" }]);
  });

  it("proposes the drift that has no conflict, and checks prod although staging fails", async () => {
    await planes.prod.must(["label", "api-1", "tier=bronze"]);
    await must("sed -i s/silver/iron/ $(git grep -l silver gateways)", "shop");
    edit("shop", "tier=front", "tier=edge");
    await must("git commit -qam Conflict; git push -q origin main", "shop");
    const said = await run("shop", { event: "schedule" }, { staging: "fails", prod: "fails" });
    expect(said).toMatch(/no live change to propose.*changed in Git too.*no live change to/s);
    expect(hub.shop.pulls).toHaveLength(1);

    await planes.prod.operator.report({ id: "api-2", labels: {}, addresses: ["10.1.0.2"] });
    await planes.prod.must(["label", "api-2", "tier=gold"]);
    await nightly("shop", "fails");
    expect(hub.shop.pulls[1]).toMatchObject({ body: expect.stringContaining("conflict") });
    const changed = await must("git show --name-only --format= drift-prod", "shop.git");
    expect(changed).toContain("api-2");
    expect(changed).not.toContain("api-1");
  });
});

it("a manual run with a reason applies one merge that the guard has refused", {
  timeout: 600_000,
}, async () => {
  await using plane = await ControlPlane.start();
  await plane.operator.report({ id: "web-1", labels: { role: "web" }, addresses: ["10.30.0.1"] });
  await plane.operator.report({ id: "db-1", labels: { role: "db" }, addresses: ["10.30.0.2"] });
  await plane.ready();
  await recordFlows(plane.bus);
  const repository = await new GitHubRepository(join(home, "guarded.git")).start();
  hub.guarded = repository;
  const variables = { KEYS: plane.nats.keysOf(""), RINGWALL_NATS_URL: plane.nats.url };
  const RINGWALL_KEYS = await must(
    `ringwall operator add ci --role operator --keys "$KEYS" --out ci >/dev/null 2>&1
    tar -cz -C ci . | base64; rm -r ci`,
    "",
    variables,
  );
  repository.secrets.prod = { RINGWALL_KEYS };
  const ruleset =
    "kind: Ruleset\nname: db\nscope: role=db\nrules: [{peers: [role=web], ports: [5432]}]\n";
  await plane.must(["apply", "-f", "-", "--no-wait"], ruleset);
  await plane.must(["mode", "db-1", "enforced", "--no-wait"]);
  await plane.must(["pull", "--repo", join(home, "guarded"), "--env", "prod", "--gateway", "site"]);
  edit("guarded", "5432", "5433");
  await must(
    `git init -q -b main; git add -A; git commit -qm Move; git push -q ${repository.path} main main:other`,
    "guarded",
  );
  // The hosts have no agents.
  const job = { only: "prod", inputs: { arguments: "--no-wait --allow-drift first" } };
  const refused = await run("guarded", { ...job, event: "push" }, { prod: "fails" });
  expect(refused).toMatch(/web-1.*db-1.*5432.*run the workflow manually/s);

  const entered = { override: `--it's "moved" $(touch x); *` };
  const standing = await run("guarded", { ...job, event: "push", entered }, { prod: "fails" });
  expect(standing).toContain("Only a manual run");
  const manual = { ...job, event: "workflow_dispatch", entered };
  const elsewhere = await run("guarded", { ...manual, branch: "other" }, { prod: "fails" });
  expect(elsewhere).toContain("start it on main");
  await run("guarded", manual, { prod: "passes" });
  const { commits } = JSON.parse(await plane.must(["history", "--json"]));
  expect(commits[0].override).toBe(entered.override);
});
