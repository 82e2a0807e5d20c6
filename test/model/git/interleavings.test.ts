/**
 * Two teams' repos share a control plane. Each seed interleaves merges, applies from current and
 * stale clones, live changes, rollbacks and pulls. The model knows only which value each document
 * has on each side, and every value is used once.
 */
import { join } from "node:path";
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

  constructor(name, repo, run) {
    Object.assign(this, { name, repo, run });
  }

  owns = (path) => path.includes("/search-") === (this.name === "search");
  part = (values) => new Map([...values].filter(([path]) => this.owns(path)));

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
      new Team("shop", create("shop", "prod", "staging"), (args) => plane.ringwall(args)),
      new Team("search", create("search", "prod"), (args) =>
        runCli(["--context", context, ...args]),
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
    this.first = Number((await plane.operator.head()).inputs.configSequence);
    await this.observe();
  }

  /** Reads the live configuration, and returns the paths whose values have changed. */
  async observe() {
    const { estate, documents } = await exportLive(this.plane);
    const changed = differences(this.live, valuesIn(documents));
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
    const { code } = await this.plane.ringwall(args, input);
    const changed = await this.observe();
    if (code !== 0) expect(changed).toEqual([]);
    else if (input) expect(changed).toEqual([documentPath("ruleset", name)]);
    return `${args.join(" ")} ${changed}: ${code}`;
  }

  async quarantine() {
    const host = this.pick(HOSTS);
    const release = this.quarantined.delete(host) ? ["--release"] : [];
    if (release.length === 0) this.quarantined.add(host);
    await this.plane.must(["quarantine", host, ...release]);
    expect(await this.observe()).toEqual([]);
    // A rollback to before this commit would change the quarantines.
    this.first = Number((await this.plane.operator.head()).inputs.configSequence);
    return `${host} ${release}`;
  }

  async rollback() {
    const { commits } = JSON.parse(await this.plane.must(["history", "--json", "-n", "4"]));
    const { sequence } = this.pick(commits.filter((each) => each.sequence >= this.first));
    const { code } = await this.plane.ringwall(["rollback", "--to", `${sequence}`, "--yes"]);
    for (const path of await this.observe()) this.rolledBack.add(path);
    return `to ${sequence}: ${code}`;
  }

  /** Runs the pipeline, which always allows deletions. Returns true if it applied the repo. */
  async apply(team, ...flags) {
    const before = this.live;
    const drift = team.drift(before);
    const isUntouched = differences(team.part(before), team.base).length === 0;
    const rolledBack = new Set(this.rolledBack);
    const { code, stderr } = await team.run([
      "apply",
      ...team.repo.options,
      "--allow-destructive",
      ...flags,
    ]);
    const changed = await this.observe();
    expect(changed.filter((path) => this.isForeign(team, path))).toEqual([]);
    if (code !== 0) {
      expect(changed).toEqual([]);
      expect(code, stderr).toBe(EXIT_CODES.refused);
      // A live overlay may have the value of the last apply, and still hide a merge.
      if (!stderr.includes("overlay")) expect(isUntouched, stderr).toBe(false);
      expect(flags, stderr).not.toContain("--prune");
      this.seen.add("refused");
      return false;
    }
    // Git's next change to a file is the answer to that file's rollback.
    const isAnswered = (path) => rolledBack.has(path) && team.git.get(path) !== team.base.get(path);
    const lost = drift.filter((path) => changed.includes(path) && !isAnswered(path));
    if (!flags.includes("--allow-drift")) expect(lost).toEqual([]);
    const left = differences(team.part(this.live), team.git);
    expect(
      left.filter((path) => flags.includes("--prune") || !this.mayStay(team, path, before)),
    ).toEqual([]);
    team.applied = team.history.length - 1;
    if (this.quarantined.size > 0 && changed.length > 0) this.seen.add("applied in a quarantine");
    return true;
  }

  /** What no repo has applied is anyone's, as far as their credentials reach. */
  isForeign(team, path) {
    return !team.owns(path) && (team.name === "search" || this.teams[1].base.has(path));
  }

  /** Commits a pull, without what the reviewer leaves to the other team. */
  commitPull(team) {
    for (const path of team.repo.documents("prod").keys()) {
      expect(this.isForeign(team, path), path).toBe(false);
      if (!team.owns(path))
        for (const layer of [undefined, "prod"]) team.repo.put(path, undefined, layer);
    }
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
    for (const path of await this.observe()) this.rolledBack.add(path);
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
    expect([0, 1], stdout).toContain(code);
    if (code === 0) expect(team.part(this.live)).toEqual(team.git);
    this.seen.add(`check ${code}`);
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
      ...Array(2).fill(["pullDrift"]),
      ["apply", "--allow-drift", "reviewed"],
      ["apply", "--allow-drift", "reviewed", "--prune"],
      ["applyAndReject"],
      ["applyStale"],
      ["quarantine"],
      ["rollback"],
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

const SEEDS = Number(process.env.RINGWALL_TEST_ROUNDS || 2);

it.each(Array.from({ length: SEEDS }, (_, index) => index))(
  "nothing is lost without a refusal or a flag, in long run %d",
  async (index) => {
    expect(await run(SEED * 1000 + index, 120)).toContain("refused");
  },
  900_000,
);
