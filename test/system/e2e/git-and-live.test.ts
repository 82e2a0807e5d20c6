import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { writeTarget } from "@ringwall/declared";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { runCli } from "../../../packages/operator/cli/src/testing/run-cli.ts";
import { runCommand } from "../../support/cli/command.ts";
import { documentPath, GitRepo, inventoryText, rulesetText } from "../../support/cli/git-repo.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { exportLive } from "../../support/plane/live-documents.ts";

const { refused, usage, denied } = EXIT_CODES;
const DB = documentPath("ruleset", "db");
const WEB = documentPath("ruleset", "web");
const OPEN = documentPath("ruleset", "open");
const HOST = documentPath("inventory", "db-1");

let plane: ControlPlane;
let repo: GitRepo;

beforeEach(async () => {
  plane = await ControlPlane.start();
  await plane.operator.report({ id: "db-1", labels: { team: "shop" }, addresses: ["10.1.0.1"] });
  await plane.operator.report({ id: "db-2", labels: { team: "shop" }, addresses: ["10.1.0.2"] });
  repo = GitRepo.create(join(plane.directory, "shop"), "main", ["prod", "staging"]);
  repo.put(DB, rulesetText("db", 5432));
  repo.put(WEB, rulesetText("web", 443));
  repo.put(HOST, inventoryText("db-1", 1));
  repo.commit("Start the shop");
  await plane.must(["apply", ...repo.options]);
});
afterEach(() => plane?.close());

const run = (command, ...flags) => plane.ringwall([command, ...repo.options, ...flags]);
const ok = (command, ...flags) => plane.must([command, ...repo.options, ...flags]);
const byHand = (text, ...flags) => plane.must(["apply", "-f", "-", ...flags], text);
const live = async (path) => (await exportLive(plane)).documents.get(path);
const says = (code, text) => ({ code, stderr: expect.stringContaining(text) });

function merge(path, text, environment) {
  repo.put(path, text, environment);
  return repo.commit();
}

async function addAuthor(name, ...scope) {
  const context = join(plane.directory, `${name}-keys`);
  const keys = ["--keys", plane.nats.keysOf(""), "--out", context];
  await plane.must(["operator", "add", name, "--role", "author", ...scope, ...keys]);
  return (...args) => runCli(["--context", context, ...args]);
}

describe("a rollback", () => {
  for (const [command, flags, undo] of [
    ["rollback", [], ["rollback", "--yes"]],
    ["confirm --reject", ["--confirm-within", "10m"], ["confirm", "--reject"]],
  ] as const) {
    it(`by ${command} outlasts the next pipeline run`, {
      tags: command === "rollback" ? "core" : [],
    }, async () => {
      merge(DB, rulesetText("db", 22));
      await ok("apply", ...flags);
      await plane.must(undo);
      merge(WEB, rulesetText("web", 8443));
      expect(await run("apply")).toMatchObject(says(refused, "ringwall pull --drift"));
      merge(
        DB,
        `# Still wanted.\n${rulesetText("db", 22)}  - peers: [{cidr: 10.9.0.0/16}]\n    entries: [tcp/80]\n`,
      );
      expect(await run("apply")).toMatchObject(says(refused, "ruleset db"));
      expect(await live(DB)).toContain("5432");
      merge(DB, rulesetText("db", 5433));
      await ok("apply");
      await ok("plan", "--check");
    });
  }

  it("of a deletion is repeated only with a flag", async () => {
    merge(WEB, undefined);
    await ok("apply", "--allow-destructive");
    await plane.must(["rollback", "--yes"]);
    expect(await run("apply", "--allow-destructive")).toMatchObject(says(refused, "changed live"));
    const { estate } = await exportLive(plane);
    expect(await ok("plan", "--estate", estate)).toContain("replace 1 file changed live");
    await ok("apply", "--allow-destructive", "--allow-drift", "it was right");
    expect(await live(WEB)).toBeUndefined();
  });
});

describe("a rule that was made by hand", () => {
  beforeEach(async () => {
    await byHand(rulesetText("open", 5432));
    merge(WEB, rulesetText("web", 8443));
    await ok("apply");
  });

  it("fails the check after other merges, until --prune deletes it", { tags: "core" }, async () => {
    expect(await run("plan", "--check")).toMatchObject({ code: 1 });
    expect(await run("verify")).toMatchObject(says(refused, "ruleset open is live"));
    expect(await ok("apply", "--allow-destructive", "--allow-drift", "x")).toContain(
      "ruleset open",
    );
    await ok("apply", "--prune");
    expect(await live(OPEN)).toBeUndefined();
    await ok("plan", "--check");
  });

  it("passes once it is left out", async () => {
    const manifest = repo.git("show", "HEAD:gateways/main/manifest.yaml");
    repo.write("gateways/main/manifest.yaml", `${manifest}\nleave_out: [policy/ruleset/open]\n`);
    await ok("plan", "--check");
    await ok("apply", "--prune");
    expect(await live(OPEN)).toBeDefined();
  });

  it("is pulled for its environment, and may be edited before the next apply", async () => {
    await ok("pull", "--drift");
    expect(repo.git("status", "--porcelain", "-uall")).toBe(
      `?? gateways/main/modes/prod/resources/${OPEN}`,
    );
    repo.commit();
    merge(OPEN, rulesetText("open", 5433), "prod");
    await ok("apply", "--allow-destructive");
    expect(await live(OPEN)).toContain("5433");
    await ok("verify");
  });

  it("stays unmanaged if pull skips it", async () => {
    await plane.must(["delete", "ruleset", "open"]);
    await byHand(rulesetText("aux", 1));
    repo.write("targets/prod.yaml", writeTarget("main", "prod", "windows"));
    expect(await ok("pull", "--dry-run")).toContain("left out policy/ruleset/aux");
    await ok("plan", "--check");
    await ok("apply", "--prune");
    expect(await live(documentPath("ruleset", "aux"))).toBeDefined();
  });

  it("is not hidden by a new overlay unasked", async () => {
    merge(OPEN, rulesetText("open", 1), "prod");
    expect(await run("apply")).toMatchObject(says(refused, "ruleset open"));
  });
});

describe("pull", () => {
  beforeEach(async () => {
    await plane.must(["label", "db-1", "tier=gold"]);
    merge(DB, rulesetText("db", 5433));
  });

  it("--drift keeps merged work and the other environment", async () => {
    const staging = repo.documents("staging");
    expect(await run("apply")).toMatchObject({ code: refused });
    await ok("pull", "--drift");
    await plane.must(["label", "db-1", "tier=silver"]);
    await ok("pull", "--drift");
    expect(repo.documents("staging")).toEqual(staging);
    expect(await ok("apply")).not.toContain("no effect");
    expect([await live(DB), await live(HOST)]).toEqual([
      expect.stringContaining("5433"),
      expect.stringContaining("silver"),
    ]);
    await ok("plan", "--check");
  });

  it("--drift writes in place if the repo has one environment", async () => {
    rmSync(join(repo.root, "targets/staging.yaml"));
    await plane.must(["delete", "ruleset", "web"]);
    await ok("pull", "--drift");
    expect([...repo.layer().keys(), ...repo.layer("prod").keys()]).toEqual([HOST, DB]);
    expect(repo.layer().get(HOST)).toContain("gold");
  });

  it("--drift reports conflicts, and writes the rest", async () => {
    await byHand(rulesetText("db", 5434));
    await plane.must(["delete", "ruleset", "web"]);
    const { code, stdout } = await run("pull", "--drift", "--json");
    expect(code).toBe(refused);
    expect(JSON.parse(stdout).error.conflicts).toEqual([
      { path: `core/${DB}`, reason: "changed-in-git" },
      { path: `core/${WEB}`, reason: "shared-with-other-environments" },
    ]);
    expect(repo.git("status", "--porcelain", "-uall")).toBe(
      `?? gateways/main/modes/prod/resources/${HOST}`,
    );
  });

  it("--yes names the merges that it takes back", async () => {
    const output = await ok("pull", "--yes");
    expect(output).toContain("since its last apply\n    ruleset db\nalso changes staging");
  });

  it("gives a new repo the live folder's name", async () => {
    const fresh = ["pull", "--repo", join(plane.directory, "new"), "--env", "prod"];
    expect(await plane.ringwall([...fresh, "--gateway", "shop"])).toMatchObject(
      says(usage, "--gateway main"),
    );
    await plane.must(fresh);
    await plane.must(["plan", ...fresh.slice(1), "--check"]);
  });
});

describe("pull --drift, after an overlay was removed live,", () => {
  beforeEach(async () => {
    merge(DB, rulesetText("db", 6432), "prod");
    await ok("apply");
  });

  async function expectConflict(reason) {
    const { code, stdout } = await run("pull", "--drift", "--json");
    expect(code).toBe(refused);
    expect(JSON.parse(stdout).error.conflicts).toContainEqual({
      path: `environment/${DB}`,
      reason,
    });
    expect(repo.git("status", "--porcelain", "-uall")).toBe("");
  }

  it("removes it if the base is what runs", async () => {
    await plane.must(["rollback", "--yes"]);
    await ok("pull", "--drift");
    expect(repo.layer("prod").has(DB)).toBe(false);
    await ok("plan", "--check");
  });

  it("does not uncover a shared base that was deleted too", async () => {
    await plane.must(["delete", "ruleset", "db"]);
    await expectConflict("shared-with-other-environments");
  });

  it("does not uncover a base that Git has changed", async () => {
    await plane.must(["rollback", "--yes"]);
    merge(DB, rulesetText("db", 22));
    await expectConflict("changed-in-git");
  });

  it("keeps the document that has replaced both layers", async () => {
    await plane.must(["delete", "ruleset", "db"]);
    await byHand(rulesetText("db", 5434));
    await ok("pull", "--drift");
    expect(repo.documents("prod").get(DB)).toContain("5434");
    expect(repo.layer().get(DB)).toContain("5432");
    repo.commit();
    expect(await ok("pull", "--drift")).toContain("no drift");
    merge(DB, rulesetText("db", 5435), "prod");
    await ok("apply");
    expect(await live(DB)).toContain("5435");
    await ok("plan", "--check");
  });
});

describe("a quarantine", () => {
  const quarantined = async () =>
    JSON.parse(await plane.must(["quarantine", "--list", "--json"])).quarantines;

  it("and its release block no author's pipeline, and reach no repo", async () => {
    const author = await addAuthor("ci");
    for (const [port, flags] of [[1, ["--allow", "db-2"]], [2, ["--release"]], [3]]) {
      if (flags) await plane.must(["quarantine", "db-1", ...flags]);
      await ok("plan", "--check");
      await ok("pull", "--drift");
      await ok("pull", "--yes");
      expect(repo.git("status", "--porcelain")).toBe("");
      merge(DB, rulesetText("db", port));
      expect(await author("apply", ...repo.options, "--prune", "--no-wait")).toMatchObject({
        code: 0,
      });
      await ok("verify");
      expect(await quarantined()).toHaveLength(port === 1 ? 1 : 0);
    }
  });

  it("holds while Git changes, adds, moves and deletes Inventories", async () => {
    await plane.must(["quarantine", "team=shop", "--expect", "2"]);
    const before = await quarantined();
    const second = documentPath("inventory", "db-2");
    for (const edit of [
      () => merge(HOST, inventoryText("db-1", 2, "mode: simulation\n")),
      () => merge(second, inventoryText("db-2", 3)),
      () => merge(second, inventoryText("db-2", 4), "prod"),
      () => [merge(second, undefined), merge(second, undefined, "prod")],
    ]) {
      edit();
      await ok("apply", "--allow-destructive");
      expect(await quarantined()).toEqual(before);
      await ok("plan", "--check");
    }
    await plane.must(["quarantine", "team=shop", "--expect", "2", "--release"]);
    await ok("plan", "--check");
    expect(await live(HOST)).toMatch(/rack: "2".*\nmode: simulation/);
    expect(await live(second)).toBeUndefined();
  });
});

describe("a copy that may be stale", () => {
  let old: GitRepo;
  beforeEach(async () => {
    old = repo.clone(join(plane.directory, "old"));
    merge(DB, rulesetText("db", 5433));
    await ok("apply");
  });

  const withoutGit = (from, ...flags) =>
    runCommand(["apply", ...from.options, ...flags], "", {
      PATH: "/nonexistent",
      RINGWALL_NATS_URL: plane.nats.url,
      RINGWALL_CONTEXT: plane.nats.keysOf("admin"),
    });

  it("is refused without the program git, also once nothing comes from Git any more", async () => {
    expect(await withoutGit(old)).toMatchObject(says(refused, "git is not installed"));
    merge(DB, rulesetText("db", 5434));
    await withoutGit(repo, "--undo", `${(await plane.operator.head()).inputs.configSequence}`);
    expect(await withoutGit(old)).toMatchObject(says(refused, "this undoes commit"));
    expect(await live(DB)).toContain("5434");
    merge(DB, rulesetText("db", 5435));
    expect(await withoutGit(repo)).toMatchObject(
      says(0, "can't check that this copy is up to date"),
    );
  });

  it("is refused without .git", async () => {
    rmSync(join(old.root, ".git"), { recursive: true });
    expect(await plane.ringwall(["apply", ...old.options])).toMatchObject(
      says(refused, "no Git checkout"),
    );
  });

  it("is refused by a plan from a snapshot, unless the clone is too shallow to tell", async () => {
    const { estate } = await exportLive(plane);
    const plan = (from) =>
      plane.ringwall(["plan", ...from.options, "--estate", estate, "--markdown"]);
    expect(await plan(old)).toMatchObject({
      code: refused,
      stdout: expect.stringContaining("this undoes commit 2"),
    });
    merge(DB, rulesetText("db", 5434));
    const shallow = repo.clone(join(plane.directory, "shallow"), "--depth", "1");
    expect(await plan(shallow)).toMatchObject(says(0, "shallow clone"));
  });

  it("cannot repeat what Git has reverted, even after it applied a single file", async () => {
    const reverted = repo.clone(join(plane.directory, "reverted"));
    merge(DB, rulesetText("db", 5432));
    await ok("apply");
    reverted.put(OPEN, rulesetText("open", 1));
    reverted.commit();
    await plane.must(["apply", "-f", join(reverted.root, "gateways/main/resources", OPEN)]);
    expect(await plane.ringwall(["apply", ...reverted.options])).toMatchObject(
      says(refused, "this undoes commit 3"),
    );
  });
});

describe("an apply", () => {
  it("takes its message from Git, unless the documents have changed since", async () => {
    const latest = async () => JSON.parse(await plane.must(["history", "--json"])).commits[0];
    repo.put(DB, rulesetText("db", 1));
    const revision = repo.commit("Move the database");
    repo.write("gateways/main/resources/policy/ruleset/db/.ruleset.yaml.swp", "x");
    repo.write("estate.json", "{}");
    await ok("apply");
    expect(await latest()).toMatchObject({ message: "Move the database", revision });
    repo.put(DB, rulesetText("db", 2));
    await ok("apply");
    expect(await latest()).toMatchObject({ message: "apply main", revision: `${revision}-dirty` });
  });

  it("names a change that the repo's overlay hides, and refuses one that another hides", async () => {
    merge(DB, rulesetText("db", 1), "prod");
    await ok("apply");
    merge(DB, rulesetText("db", 2));
    // The overlay does not allow the port that the base gives up.
    expect(await ok("apply")).toContain("an overlay hides 1 change\n    ruleset db");
    await byHand(rulesetText("web", 3), "--layer", "environment");
    merge(WEB, rulesetText("web", 4));
    expect(await run("apply")).toMatchObject(says(refused, "would hide 1 change"));
  });

  it("of an emptied repo is refused, and says what it would close", async () => {
    await plane.must(["mode", "db-2", "enforced"]);
    rmSync(join(repo.root, "gateways/main/resources"), { recursive: true });
    const outcome = await run("apply", "--allow-destructive");
    expect(outcome).toMatchObject(says(refused, "no documents left"));
    expect(outcome.stderr).toMatch(/closes 1\n.*db-2.*tcp\/5432/);
    await ok("apply", "--allow-destructive", "--override", "retired");
    expect(await live(DB)).toBeUndefined();
  });

  it("needs no flag for a rename or a move, but for a rename that changes a rule", async () => {
    merge(WEB, undefined);
    merge(WEB, rulesetText("web", 443), "prod");
    merge(DB, undefined);
    merge(OPEN, rulesetText("open", 5433));
    expect(await run("apply")).toMatchObject(says(usage, "delete 1 file\n  ruleset db"));
    merge(OPEN, rulesetText("open", 5432));
    await ok("apply");
    await ok("verify");
  });

  it.each(["with", "without"])("follows a renamed folder, %s Git", async (how) => {
    repo.rename("shop");
    if (how === "with") merge(DB, rulesetText("db", 1));
    else rmSync(join(repo.root, ".git"), { recursive: true });
    expect(await run("apply")).toMatchObject(says(refused, "--owner main"));
    expect(await ok("apply", "--owner", "main")).toContain("the repo main is now called shop");
    repo.put(WEB, undefined);
    await ok("apply", "--allow-destructive");
    expect(await live(WEB)).toBeUndefined();
    await ok("verify");
  });
});

describe("the pull request's comment", () => {
  it("lists everything that will stop the apply, from a snapshot alone", async () => {
    await plane.must(["mode", "db-2", "enforced"]);
    await byHand(rulesetText("db", 1), "-m", "narrow at night");
    merge(WEB, undefined);
    merge(OPEN, rulesetText("open", 80));
    merge(HOST, inventoryText("db-1", 2));
    const { estate } = await exportLive(plane);
    const { code, stdout, stderr } = await run(
      "plan",
      "--estate",
      estate,
      "--markdown",
      "--fail-on",
      "opens-outside",
    );
    expect([code, stderr]).toEqual([1, expect.stringContaining("--fail-on opens-outside")]);
    for (const text of [
      "--fail-on opens-outside",
      "Stops the apply: this would replace 1 file changed live",
      "narrow at night",
      "unmanaged inventory db-2 (overlay) (drift)",
      "Stops the apply: this would delete 1 file",
      "Stops the apply: an author may not change 1 file",
    ]) {
      expect(stdout.replaceAll("\\", "")).toContain(text);
    }
  });

  it("says why an invalid repo has no plan", async () => {
    merge(DB, "kind: Ruleset\nname: db\n");
    const { code, stdout } = await run("plan", "--markdown");
    expect([code, stdout]).toEqual([
      EXIT_CODES.invalid,
      expect.stringMatching(/plan failed.*ruleset\.yaml/s),
    ]);
  });
});

describe("a second repo", () => {
  const FIND = documentPath("ruleset", "find");
  let search: GitRepo;
  let team: (command: string, ...flags: string[]) => ReturnType<typeof runCli>;
  beforeEach(async () => {
    const as = await addAuthor("search", "--scope", "team=search");
    search = GitRepo.create(join(plane.directory, "search"), "search", ["prod"]);
    team = (command, ...flags) => as(command, ...search.options, ...flags);
    search.put(FIND, rulesetText("find", 9200, "search"));
    search.commit();
    expect(await team("apply")).toMatchObject({ code: 0 });
  });

  it("is neither drift nor deleted nor pulled, and keeps its own drift", async () => {
    await ok("plan", "--check");
    await ok("pull", "--yes");
    expect(repo.git("status", "--porcelain")).toBe("");
    await byHand(rulesetText("find", 1, "search"), "--owner", "search");
    merge(DB, rulesetText("db", 2));
    await ok("apply", "--prune");
    await ok("verify");
    expect(await team("apply")).toMatchObject(says(refused, "changed live"));
  });

  it("has no drift outside its author's scope", async () => {
    await byHand(rulesetText("open", 1));
    expect(await team("plan", "--check")).toMatchObject({ code: 0 });
    await byHand(rulesetText("other", 1, "search"));
    expect(await team("plan", "--check")).toMatchObject({ code: 1 });
  });

  it("may use the first one's services", async () => {
    merge(documentPath("service", "ssh"), "kind: Service\nname: ssh\nentries: [tcp/22]\n");
    await ok("apply");
    search.put(FIND, rulesetText("find", 1, "search").replace(/entries: .*/, "services: [ssh]"));
    expect(await team("apply")).toMatchObject({ code: 0 });
    const { estate } = await exportLive(plane);
    expect(await plane.must(["lint", "repo", search.root, "--estate", estate])).toContain(
      "1 document:",
    );
    search.write("hosts.csv", "name,address,team\nfind-1,10.1.0.9,search\n");
    await plane.must(["import", "csv", join(search.root, "hosts.csv"), ...search.options]);
    expect([...search.layer("prod").keys()]).toEqual([documentPath("inventory", "find-1")]);
  });

  it("cannot claim another team's documents or its name", { tags: "core" }, async () => {
    search.put(DB, rulesetText("db", 5432));
    expect(await team("apply")).toMatchObject(says(denied, "has the scope team=search"));
    rmSync(search.root, { recursive: true });
    cpSync(repo.root, search.root, { recursive: true });
    await byHand(rulesetText("db", 1));
    search.gateway = "main";
    search.put(DB, rulesetText("db", 1));
    expect(await team("apply")).toMatchObject(says(denied, "has the scope team=search"));
  });
});
