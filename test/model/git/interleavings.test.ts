/**
 * Two teams' repos share a control plane. Each seed interleaves merges, live changes, whole and partial
 * rollbacks, nightly jobs, renames, and applies: alone and at once, and from stale clones, copies,
 * working trees and unmerged branches. The model knows only which value each document has on each
 * side, and every value is used once. A document's name says which team it belongs to.
 */

import { join } from "node:path";
import { Readable } from "node:stream";
import { EXIT_CODES } from "@ringwall/cli";
import { seededRandom } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { runCli } from "../../../packages/operator/cli/src/testing/run-cli.ts";
import { documentPath, GitRepo, inventoryText, rulesetText } from "../../support/cli/git-repo.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { exportLive } from "../../support/plane/live-documents.ts";
import { SEED } from "../../support/seed.ts";

const HOSTS = ["db-1", "db-2"];
const QUARANTINE = "policy/ruleset/quarantine.";

/** Returns what a document says, apart from layout and a quarantine's marks. */
function valueIn(text) {
  const port = /ports: \[(\d+)\]/.exec(text)?.[1];
  if (port !== undefined) return port;
  const before = /mode-before-quarantine: (\w+)/.exec(text)?.[1];
  const mode = before ?? /^mode: (\w+)/m.exec(text)?.[1] ?? "inherited";
  const value = `${/rack: "?(\d+)/.exec(text)?.[1] ?? ""} ${mode}`;
  return value === " inherited" ? undefined : value;
}

function valuesIn(documents) {
  const values = [...documents].map(([path, text]) => [path, valueIn(text)]);
  return new Map(values.filter(([path, value]) => value && !path.startsWith(QUARANTINE)));
}

function differences(a, b) {
  return [...new Set([...a.keys(), ...b.keys()])].filter((it) => a.get(it) !== b.get(it)).sort();
}

class Team {
  /** The values of `prod` at each Git commit. */
  history = [];
  clones = [];
  /** The position in `history` of the last apply. */
  applied = 0;
  /** The commits that were applied from a branch which is never merged. */
  unmerged = [];

  constructor(name, repo, run) {
    Object.assign(this, { name, repo, run });
  }

  owns = (path) => path.includes("/search-") === (this.name === "search");
  part = (values) => new Map([...values].filter(([path]) => this.owns(path)));

  /** The flags that name all the team's documents, also those that no repo has applied. */
  get flags() {
    const byHand = this.name === "search" ? "team=search" : "nobody";
    return ["--owner", this.repo.gateway, "--owner", byHand];
  }

  get git() {
    return this.history.at(-1);
  }

  get base() {
    return this.history[this.applied];
  }

  commit() {
    this.repo.commit();
    this.history.push(valuesIn(this.repo.documents("prod")));
  }

  /** The live values that Git has not had since the last apply. */
  drift(live) {
    const known = this.history.slice(this.applied);
    return differences(this.part(live), this.base).filter((path) =>
      known.every((values) => values.get(path) !== live.get(path)),
    );
  }
}

class World {
  live = new Map();
  quarantined = new Set();
  /** Paths whose live value a rollback has set. */
  rolledBack = new Set();
  steps = [];
  seen = new Set();
  #counter = 1000;

  constructor(plane, seed) {
    this.plane = plane;
    this.random = seededRandom(seed);
  }

  pick = (items) => items[Math.floor(this.random() * items.length)];
  next = () => ++this.#counter;

  async start() {
    const { plane } = this;
    for (const host of HOSTS)
      await plane.operator.report({
        id: host,
        labels: { team: "shop" },
        addresses: [`10.1.0.${this.next() - 1000}`],
      });
    const context = join(plane.directory, "search-ci");
    const keys = ["--keys", plane.nats.keysOf(""), "--out", context];
    await plane.must([
      "operator",
      "add",
      "search-ci",
      "--role",
      "author",
      "--scope",
      "team=search",
      ...keys,
    ]);
    const create = (name, ...environments) =>
      GitRepo.create(join(plane.directory, name), name, environments);
    this.teams = [
      new Team("shop", create("shop", "prod", "staging"), (args, input) =>
        plane.ringwall(args, input),
      ),
      new Team("search", create("search", "prod"), (args, input = "") =>
        runCli(["--context", context, ...args], { stdin: Readable.from([Buffer.from(input)]) }),
      ),
    ];
    for (const team of this.teams) {
      for (const name of [`${team.name}-kept`, `${team.name}-0`, `${team.name}-1`]) {
        team.repo.put(documentPath("ruleset", name), rulesetText(name, this.next(), team.name));
      }
      if (team.name === "shop")
        team.repo.put(documentPath("inventory", "db-1"), inventoryText("db-1", this.next()));
      team.commit();
      expect(await team.run(["apply", ...team.repo.options])).toMatchObject({ code: 0 });
    }
    this.first = await this.head();
    await this.observe(...this.teams);
  }

  head = async () => Number((await this.plane.operator.head()).inputs.configSequence);

  /** Returns the paths whose live values have changed. They must belong to the teams that acted or were named. */
  async observe(...teams) {
    const { estate, documents } = await exportLive(this.plane);
    const changed = differences(this.live, valuesIn(documents));
    expect(changed.filter((path) => !teams.some((team) => team.owns(path)))).toEqual([]);
    Object.assign(this, { estate, live: valuesIn(documents) });
    for (const path of changed) this.rolledBack.delete(path);
    const isMarked = (host) =>
      documents.has(`${QUARANTINE}${host}/ruleset.yaml`) &&
      /ringwall\/quarantine/.test(documents.get(documentPath("inventory", host)));
    expect(HOSTS.filter(isMarked)).toEqual(HOSTS.filter((host) => this.quarantined.has(host)));
    return changed;
  }

  merge(team) {
    const isHost = team.name === "shop" && this.random() < 0.3;
    const name = isHost ? this.pick(HOSTS) : `${team.name}-${this.pick([0, 1, 2, 3])}`;
    const path = documentPath(isHost ? "inventory" : "ruleset", name);
    const mode = this.pick(["", "mode: simulation\n"]);
    const text = isHost
      ? inventoryText(name, this.next(), mode)
      : rulesetText(name, this.next(), team.name);
    const hasOverlay = team.repo.layer("prod").has(path);
    if (this.random() < 0.2) {
      team.repo.put(path, undefined, "prod");
      team.repo.put(path, undefined);
    } else team.repo.put(path, text, hasOverlay || this.random() < 0.15 ? "prod" : undefined);
    team.commit();
    if (this.random() < 0.4) {
      const clone = team.repo.clone(join(this.plane.directory, `clone-${this.next()}`));
      team.clones.push({ clone, at: team.history.length - 1 });
    }
    return path;
  }

  async changeLive(team) {
    const name = `${team.name}-${this.pick([0, 1, 2, 3])}`;
    const host = this.pick(HOSTS);
    const [args, input] = this.pick([
      [["apply", "-f", "-"], rulesetText(name, this.next(), team.name)],
      [["apply", "-f", "-", "--layer", "environment"], rulesetText(name, this.next(), team.name)],
      [["delete", "ruleset", name]],
      [["label", host, `rack=${this.next()}`]],
      [["mode", host, this.pick(["visibility", "simulation"])]],
    ]);
    const path = documentPath("ruleset", name);
    const isRuleset = args[0] === "apply" || args[0] === "delete";
    const [shop] = this.teams;
    const owner = isRuleset ? team : shop;
    // What the operator creates is nobody's, so the operator only changes what the other team has.
    const byOperator = owner !== shop && this.live.has(path) && this.random() < 0.4;
    const isNamed = byOperator && this.random() < 0.5;
    const flags = isNamed ? ["--owner", owner.repo.gateway, "--owner", "team=search"] : [];
    const { code } = await (byOperator ? shop : owner).run([...args, ...flags], input);
    const changed = await this.observe(byOperator && !isNamed ? shop : owner);
    if (code !== 0) expect(changed).toEqual([]);
    else if (input) expect(changed).toEqual([path]);
    if (byOperator) this.seen.add(isNamed ? "named an owner" : "foreign edit");
    return `${args.join(" ")} ${flags.join(" ")} ${changed}: ${code}`;
  }

  async quarantine() {
    const host = this.pick(HOSTS);
    const release = this.quarantined.delete(host) ? ["--release"] : [];
    if (release.length === 0) this.quarantined.add(host);
    await this.plane.must(["quarantine", host, ...release]);
    expect(await this.observe()).toEqual([]);
    // A rollback to before this commit would change the quarantines.
    this.first = await this.head();
    return `${host} ${release}`;
  }

  async rollback(team) {
    const { commits } = JSON.parse(await this.plane.must(["history", "--json", "-n", "4"]));
    const { sequence } = this.pick(commits.filter((each) => each.sequence >= this.first));
    const [actor, ...flags] = this.pick([
      [team, "--to", `${sequence}`],
      [team, "--commit", `${Math.max(sequence, this.first + 1)}`],
      [team, "--to", `${sequence}`, ...team.flags],
      [this.teams[0], "--to", `${sequence}`, ...team.flags],
    ]);
    const { code } = await actor.run(["rollback", ...flags, "--yes"]);
    const changed = await this.observe(team);
    if (code !== 0) expect(changed).toEqual([]);
    for (const path of changed) this.rolledBack.add(path);
    if (changed.length > 0 && flags.length > 2) this.seen.add("partial rollback");
    return `${actor.name} ${flags.join(" ")}: ${code} ${changed}`;
  }

  /** Runs the pipeline. Returns true if it applied the repo. */
  async apply(team, ...flags) {
    const job = await this.startJob(team, flags);
    return job(await this.observe(team));
  }

  /** Neither team's pipeline fails because the other's runs at the same time. */
  async applyAtOnce() {
    for (const team of this.teams) this.merge(team);
    const jobs = await Promise.all(this.teams.map((team) => this.startJob(team, [])));
    const changed = await this.observe(...this.teams);
    const passed = jobs.map((job, at) => job(changed.filter(this.teams[at].owns)));
    if (!passed.includes(false)) this.seen.add("applied at once");
    return passed.join();
  }

  /** Applies a change that never reaches the main branch. It is drift from then on. */
  async applyOffBranch(team, how) {
    const repo = team.repo.clone(join(this.plane.directory, `clone-${this.next()}`));
    const [name, port] = [`${team.name}-${this.pick([0, 1, 2, 3])}`, this.next()];
    const path = documentPath("ruleset", name);
    const layer = repo.layer("prod").has(path) ? "prod" : undefined;
    repo.put(path, rulesetText(name, port, team.name), layer);
    if (how === "branch") repo.commit();
    const job = await this.startJob(team, [], { repo, path, value: `${port}` });
    if (!job(await this.observe(team))) return "refused";
    if (how === "branch") team.unmerged.push(`${await this.head()}`);
    else this.drafts.add(`${port}`);
    this.seen.add(`applied from a ${how}`);
    return path;
  }

  /** The values that were applied uncommitted. Their author may replace them with another draft. */
  drafts = new Set();

  /**
   * Runs an apply that allows deletions, as the pipeline does. Returns a function that checks it, given
   * the paths that it changed. `edit` is a clone with one more change.
   */
  async startJob(team, flags, edit?) {
    const before = this.live;
    const drift = team.drift(before);
    const isUntouched = differences(team.part(before), team.base).length === 0;
    const rolledBack = new Set(this.rolledBack);
    const wanted = edit ? new Map(team.git).set(edit.path, edit.value) : team.git;
    const overwrites = flags.includes("--allow-drift");
    const undo = overwrites && team.unmerged.length > 0 ? ["--undo", ...team.unmerged] : [];
    const { options } = edit?.repo ?? team.repo;
    const { code, stderr } = await team.run([
      "apply",
      ...options,
      "--allow-destructive",
      ...flags,
      ...undo,
    ]);
    return (changed) => {
      if (code !== 0) {
        expect(changed).toEqual([]);
        expect(code, stderr).toBe(EXIT_CODES.refused);
        expect(stderr).not.toMatch(/another (commit|owner)/);
        // A live overlay may have the value of the last apply, and still hide a merge.
        if (!/overlay|missing changes/.test(stderr)) expect(isUntouched, stderr).toBe(false);
        expect(flags, stderr).not.toContain("--prune");
        this.seen.add("refused");
        return false;
      }
      // Git's next change to a file is the answer to that file's rollback.
      const isAnswered = (path) =>
        (rolledBack.has(path) && wanted.get(path) !== team.base.get(path)) ||
        (edit !== undefined &&
          this.drafts.has(before.get(path)) &&
          (path === edit.path || !team.git.has(path)));
      const lost = drift.filter((path) => changed.includes(path) && !isAnswered(path));
      if (!overwrites) expect(lost).toEqual([]);
      const removed = [...team.base.keys()].filter((path) => !wanted.has(path));
      expect(removed.filter((path) => this.live.has(path))).toEqual([]);
      const left = differences(team.part(this.live), wanted);
      const mayStay = (path) => path !== edit?.path && this.mayStay(team, path, before);
      expect(left.filter((path) => flags.includes("--prune") || !mayStay(path))).toEqual([]);
      team.applied = team.history.length - 1;
      if (this.quarantined.size > 0 && changed.length > 0) this.seen.add("applied in a quarantine");
      return true;
    };
  }

  /** A copy under another name is no rename, whatever it keeps or drops. */
  async applyCopy(team) {
    const copy = team.repo.clone(join(this.plane.directory, `clone-${this.next()}`));
    copy.rename(`copy-${this.next()}`);
    if (this.random() < 0.5) copy.put(documentPath("ruleset", `${team.name}-0`), undefined);
    copy.commit();
    const flags = ["--allow-destructive", "--allow-drift", "why not", "--prune"];
    const { code, stderr } = await team.run(["apply", ...copy.options, ...flags]);
    expect([code, stderr]).toEqual([EXIT_CODES.refused, expect.stringContaining("another owner")]);
    await this.observe();
    return copy.gateway;
  }

  /** The new name takes everything over, the drift too, once the former one is named. */
  async rename(team) {
    await this.apply(team, "--allow-drift", "before the rename", "--prune");
    const former = team.repo.gateway;
    team.repo.rename(`${team.name}-v${this.next()}`);
    team.commit();
    team.clones = [];
    expect(await team.run(["apply", ...team.repo.options])).toMatchObject({
      code: EXIT_CODES.refused,
    });
    expect(await this.apply(team, "--owner", former)).toBe(true);
    this.seen.add("renamed");
    return team.repo.gateway;
  }

  /** Every repo's nightly job runs, and each team merges its pull request unread. */
  async nightly() {
    const results = [];
    for (const team of this.teams) results.push(await this.pullDrift(team));
    return results.join(" | ");
  }

  commitPull(team) {
    expect([...team.repo.documents("prod").keys()].filter((path) => !team.owns(path))).toEqual([]);
    team.commit();
  }

  /** What was made live stays through an apply, unless Git has a newer word on it. */
  mayStay(team, path, before) {
    return (
      this.live.get(path) === before.get(path) &&
      (!team.git.has(path) || team.git.get(path) === team.base.get(path))
    );
  }

  async applyAndReject(team) {
    if (!(await this.apply(team, "--confirm-within", "10m"))) return "refused";
    const { code } = await this.plane.ringwall(["confirm", "--reject"]);
    for (const path of await this.observe(team)) this.rolledBack.add(path);
    return code;
  }

  async applyStale(team) {
    const { clone, at } = this.pick(team.clones.filter((each) => each.at < team.applied)) ?? {};
    if (clone === undefined) return "none";
    const applied = differences(team.history[at], team.base).filter(
      (path) => this.live.get(path) === team.base.get(path),
    );
    const args = [
      "apply",
      ...clone.options,
      "--allow-destructive",
      "--allow-drift",
      "why not",
      "--dry-run",
    ];
    const { code, stdout } = await team.run(args);
    if (applied.some((path) => team.base.has(path))) {
      expect(code, `${applied}\n${stdout}`).toBe(EXIT_CODES.refused);
      this.seen.add("stale");
    }
    return `${at}: ${code}`;
  }

  async pullDrift(team) {
    const [git, staging] = [team.git, team.repo.documents("staging")];
    const drift = team.drift(this.live);
    const { code, stdout } = await team.run(["pull", ...team.repo.options, "--drift", "--json"]);
    const document = JSON.parse(stdout);
    const conflicts = (document.error ?? document).conflicts.map(({ path }) =>
      path.replace(/^\w+\//, ""),
    );
    expect(code).toBe(conflicts.length === 0 ? 0 : EXIT_CODES.refused);
    this.commitPull(team);
    if (team.name === "shop") expect(team.repo.documents("staging")).toEqual(staging);
    expect([...team.repo.documents("prod")].join()).not.toContain("ringwall/");
    for (const path of differences(git, team.git)) {
      expect(team.git.get(path), path).toBe(this.live.get(path));
      // Git's value was the applied one, or itself came from the live configuration.
      expect(
        git.get(path) === team.base.get(path) || this.pulled.has(`${path} ${git.get(path)}`),
        path,
      ).toBe(true);
      this.pulled.add(`${path} ${team.git.get(path)}`);
      this.seen.add("pulled");
    }
    const isSettled = (path) =>
      conflicts.includes(path) ||
      this.rolledBack.has(path) ||
      team.git.get(path) === this.live.get(path);
    expect(drift.filter((path) => !isSettled(path))).toEqual([]);
    return `${differences(git, team.git)}; conflicts ${conflicts}`;
  }

  pulled = new Set();

  async pullAll(team) {
    const { git } = team;
    const { code, stdout } = await team.run(["pull", ...team.repo.options, "--yes", "--json"]);
    expect(code, stdout).toBe(0);
    this.commitPull(team);
    expect(team.git).toEqual(team.part(this.live));
    const named = JSON.parse(stdout).takenBack.map((key) => key.replace(/^\w+\//, ""));
    const merged = differences(git, team.git).filter(
      (path) => git.get(path) !== team.base.get(path),
    );
    expect(named).toEqual(expect.arrayContaining(merged));
    for (const path of differences(git, team.git)) this.pulled.add(`${path} ${team.git.get(path)}`);
    return named.join();
  }

  /** An empty plan means that Git and live agree, and a snapshot gives the same plan. */
  async check(team) {
    const plan = ["plan", ...team.repo.options, "--check", "--json"];
    const { code, stdout } = await team.run(plan);
    // Until it is pulled or undone, the apply of another branch makes this checkout look stale.
    const codes = team.unmerged.length > 0 ? [0, 1, EXIT_CODES.refused] : [0, 1];
    expect(codes, stdout).toContain(code);
    if (code === 0) expect(team.part(this.live)).toEqual(team.git);
    this.seen.add(`check ${code}`);
    // A snapshot does not know the credentials, so it shows a scope what is outside it too.
    if (team.name === "search") return;
    const { drift, planSha256 } = JSON.parse(stdout);
    const offline = await team.run([...plan, "--estate", this.estate]);
    expect(JSON.parse(offline.stdout)).toMatchObject({ drift, planSha256 });
  }

  async step() {
    const team = this.pick([this.teams[0], ...this.teams]);
    const [name, ...flags] = this.pick([
      ...Array(4).fill(["merge"]),
      ...Array(4).fill(["apply"]),
      ...Array(3).fill(["changeLive"]),
      ["pullDrift"],
      ["nightly"],
      ["applyAtOnce"],
      ["applyOffBranch", "working tree"],
      ["applyOffBranch", "branch"],
      [this.random() < 0.5 ? "rename" : "applyCopy"],
      ["apply", "--allow-drift", "reviewed"],
      ["apply", "--allow-drift", "reviewed", "--prune"],
      ["applyAndReject"],
      ["applyStale"],
      ["quarantine"],
      ...Array(2).fill(["rollback"]),
      [this.random() < 0.3 ? "pullAll" : "merge"],
    ]);
    this.steps.push(`${team.name} ${name} ${flags.join(" ")}`);
    this.steps.push(`  ${await this[name](team, ...flags)}`);
    await this.check(team);
  }

  /** Discarding every live change always works, and leaves nothing to report. */
  async settle() {
    for (const team of this.teams) await this.apply(team, "--allow-drift", "the end", "--prune");
    for (const { run, repo } of this.teams) {
      expect(await run(["plan", ...repo.options, "--check"])).toMatchObject({ code: 0 });
      expect(await run(["verify", ...repo.options])).toMatchObject({ code: 0 });
    }
  }
}

async function run(seed, steps) {
  await using plane = await ControlPlane.start();
  const world = new World(plane, seed);
  try {
    await world.start();
    for (let step = 0; step < steps; step += 1) await world.step();
    await world.settle();
  } catch (error) {
    error.message += `\nseed ${seed}, last steps:\n${world.steps.slice(-40).join("\n")}`;
    throw error;
  }
  return world.seen;
}

it("nothing is lost without a refusal or a flag, in a short run", async () => {
  expect([...(await run(1, 60))]).toEqual(
    expect.arrayContaining(["refused", "pulled", "check 0", "check 1"]),
  );
}, 600_000);

it("a snapshot shows no drift in a quarantined Inventory after an apply from a working tree", async () => {
  expect(await run(583_901_001, 11)).toContain("check 1");
}, 600_000);

const SEEDS = Number(process.env.RINGWALL_TEST_ROUNDS || 2);

it.each(Array.from({ length: SEEDS }, (_, index) => index))(
  "nothing is lost without a refusal or a flag, in long run %d",
  async (index) => {
    expect(await run(SEED * 1000 + index, 120)).toContain("refused");
  },
  900_000,
);
