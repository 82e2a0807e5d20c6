/** Two teams share a control plane: `shop` applies as the operator, and `search` with a scope. */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { EXIT_CODES } from "@ringwall/cli";
import { documentText } from "@ringwall/policy";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { connectOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { runCli } from "../../../packages/operator/cli/src/testing/run-cli.ts";
import { runOvertaken } from "../../support/chaos/overtaken-command.ts";
import { documentPath, GitRepo, rulesetText } from "../../support/cli/git-repo.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { exportLive } from "../../support/plane/live-documents.ts";

const { refused, usage, denied } = EXIT_CODES;
const [DB, WEB, FIND, FIX] = ["db", "web", "find", "fix"].map((it) => documentPath("ruleset", it));
const PIPELINE = ["apply", "--allow-destructive"];

let plane: ControlPlane;
let shop: GitRepo;
let search: GitRepo;

const asSearch = (args, input = "") =>
  runCli(["--context", join(plane.directory, "search-keys"), ...args], {
    stdin: Readable.from([Buffer.from(input)]),
  });
const run = (repo, command, ...flags) => {
  const args = [command, ...repo.options, ...flags];
  return repo === search ? asSearch(args) : plane.ringwall(args);
};
const says = (code, text) => ({ code, stderr: expect.stringContaining(text) });
const live = async (path) => (await exportLive(plane)).documents.get(path);
const head = async () => `${(await plane.operator.head()).inputs.configSequence}`;
const byHand = (text, ...flags) => plane.ringwall(["apply", "-f", "-", ...flags], text);

async function passes(outcome) {
  const { code, stdout, stderr } = await outcome;
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

const ok = (...args: Parameters<typeof run>) => passes(run(...args));

async function ownerOf(name) {
  const { rulesets } = JSON.parse(await plane.must(["get", "rulesets", name, "--json"]));
  return rulesets[0].owner?.name;
}

function merge(repo, path, text, environment?) {
  repo.put(path, text, environment);
  repo.commit();
}

function leaveOut(repo, folder) {
  const file = `gateways/${repo.gateway}/manifest.yaml`;
  repo.write(file, `${repo.git("show", `HEAD:${file}`)}\nleave_out: [${folder}]\n`);
  repo.commit();
}

beforeEach(async () => {
  plane = await ControlPlane.start();
  for (const [at, team] of ["shop", "search"].entries()) {
    await plane.operator.report({
      id: `${team}-1`,
      labels: { team },
      addresses: [`10.1.0.${at + 1}`],
    });
  }
  const keys = ["--keys", plane.nats.keysOf(""), "--out", join(plane.directory, "search-keys")];
  await plane.must([
    "operator",
    "add",
    "sam",
    "--role",
    "author",
    "--scope",
    "team=search",
    ...keys,
  ]);
  shop = GitRepo.create(join(plane.directory, "shop"), "shop", ["prod", "staging"]);
  search = GitRepo.create(join(plane.directory, "search"), "search", ["prod"]);
  shop.put(WEB, rulesetText("web", 443));
  merge(shop, DB, rulesetText("db", 5432));
  search.put(documentPath("ruleset", "index"), rulesetText("index", 9300, "search"));
  merge(search, FIND, rulesetText("find", 9200, "search"));
  await ok(shop, "apply");
  await ok(search, "apply");
});
afterEach(() => plane?.close());

describe("a command by hand", () => {
  it("changes its own team's documents, and another's only with --owner", async () => {
    await passes(byHand(rulesetText("db", 1)));
    await passes(asSearch(["apply", "-f", "-"], rulesetText("find", 2, "search")));
    for (const outcome of [
      await byHand(rulesetText("find", 3, "search")),
      await byHand(rulesetText("find", 3, "search"), "--layer", "environment"),
      await plane.ringwall(["delete", "ruleset", "find", "--owner", "shop"]),
    ]) {
      expect(outcome).toMatchObject(says(refused, "ruleset find (repo search)"));
    }
    expect(await asSearch(["delete", "ruleset", "db"])).toMatchObject({ code: denied });
    expect(await live(FIND)).toContain("[2]");
    await plane.must(["delete", "ruleset", "find", "--owner", "search"]);
    expect(await plane.must(["show", await head()])).toContain("- ruleset find  (repo search)");
  });

  it("acts for neither of two repos without a scope", async () => {
    const billing = GitRepo.create(join(plane.directory, "billing"), "billing", ["prod"]);
    merge(billing, FIX, rulesetText("fix", 1, "billing"));
    await ok(billing, "apply");
    expect(await byHand(rulesetText("db", 1))).toMatchObject(says(refused, "--owner shop"));
    expect(await plane.ringwall(["rollback", "--yes"])).toMatchObject(
      says(refused, "(repo billing)"),
    );
  });

  it("warns and commits if the store has lost a ledger", async () => {
    const reach = ["--context", plane.nats.keysOf("admin"), "--nats-url", plane.nats.url];
    const outcome = await runCli([...reach, "delete", "ruleset", "web"], {
      connect: async (...options) => {
        const operator = await connectOperator(...options);
        const call = operator.call.bind(operator);
        operator.call = async (verb, body, callOptions) => {
          const answer = await call(verb, body, callOptions);
          for (const apply of answer.applies ?? []) apply.ledgerSha256 = new Uint8Array(32);
          return answer;
        };
        return operator;
      },
    });
    expect(outcome).toMatchObject(says(0, "the documents of shop count as nobody's"));
  });

  it("says what it opened and closed, as its dry run does", async () => {
    await plane.must(["mode", "shop-1", "enforced"]);
    const closes = /closes 1\n.*tcp\/5432/;
    expect(await plane.must(["delete", "ruleset", "db", "--dry-run"])).toMatch(closes);
    expect(await plane.must(["delete", "ruleset", "db"])).toMatch(closes);
    expect(await plane.must(["rollback", "--yes"])).toMatch(/opens 1\n.*tcp\/5432/);
    merge(shop, WEB, rulesetText("web", 8443));
    const applied = JSON.parse(await ok(shop, "apply", "--json", "--confirm-within", "10m"));
    expect(applied.connections.closes[0].text).toContain("tcp/443");
    expect(await plane.must(["confirm", "--reject"])).toMatch(/closes 1\n.*tcp\/8443/);
    expect(await plane.must(["mode", "shop-1", "visibility"])).toMatch(/opens 1\n.*everything/);
  });
});

describe("a team's emergency rule", () => {
  beforeEach(() => passes(asSearch(["apply", "-f", "-"], rulesetText("fix", 22, "search"))));

  it("is drift for that team alone, which can adopt and remove it", async () => {
    expect(await plane.must(["get", "rulesets"])).toMatch(/\nfix .* scope team=search\n/);
    const { estate } = await exportLive(plane);
    await ok(shop, "plan", "--check");
    await ok(shop, "plan", "--check", "--estate", estate);
    await ok(shop, "pull", "--drift");
    await ok(shop, "pull", "--yes");
    await ok(shop, "apply", "--prune");
    expect(shop.git("status", "--porcelain")).toBe("");
    expect(await run(search, "plan", "--check", "--estate", estate)).toMatchObject({ code: 1 });
    await ok(search, "pull", "--drift");
    search.commit();
    await ok(search, "apply");
    expect(await ownerOf("fix")).toBe("search");
    merge(search, FIX, undefined);
    await ok(search, ...PIPELINE);
    expect(await live(FIX)).toBeUndefined();
  });

  it("is adopted or pruned by another team only with --owner", async () => {
    merge(shop, FIX, rulesetText("fix", 22, "search"));
    expect(await run(shop, "apply")).toMatchObject(says(refused, "(scope team=search)"));
    expect(await run(shop, "plan", "--check")).toMatchObject({ code: 1 });
    shop.git("reset", "-q", "--hard", "HEAD~");
    await ok(shop, "apply", "--prune", "--owner", "team=search", "--owner", "search");
    expect([await live(FIX), await live(FIND)]).toEqual([undefined, expect.any(String)]);
  });
});

it("a rule that both nightly jobs propose goes to the team that merges first", async () => {
  await passes(byHand(rulesetText("fix", 22, "search")));
  for (const repo of [search, shop]) {
    await ok(repo, "pull", "--drift");
    repo.commit();
  }
  await ok(search, "apply");
  expect(await run(shop, "apply")).toMatchObject(says(refused, "ruleset fix (repo search)"));
  merge(shop, FIX, undefined, "prod");
  await ok(shop, ...PIPELINE, "--prune");
  expect(await live(FIX)).toBeDefined();
  merge(search, FIX, undefined);
  await ok(search, ...PIPELINE);
  expect(await live(FIX)).toBeUndefined();
});

describe("a document changes hands", () => {
  beforeEach(() => merge(shop, FIND, rulesetText("find", 9200, "search")));

  it("without a flag once its repo leaves it out", async () => {
    expect(await run(shop, "apply")).toMatchObject(says(refused, "ruleset find (repo search)"));
    search.put(FIND, undefined);
    leaveOut(search, "policy/ruleset/find");
    await ok(search, ...PIPELINE);
    expect(await ownerOf("find")).toBeUndefined();
    await ok(shop, "apply");
    expect(await ownerOf("find")).toBe("shop");
  });

  it("with --owner, and the former owner's removal then fails its jobs", async () => {
    await ok(shop, "apply", "--owner", "search");
    expect(await run(search, "apply")).toMatchObject(says(refused, "(repo shop)"));
    merge(shop, FIND, rulesetText("find", 9200));
    await ok(shop, "apply");
    merge(search, FIND, undefined);
    expect(await run(search, ...PIPELINE)).toMatchObject(says(refused, "has no effect"));
    expect(await run(search, "plan", "--check")).toMatchObject({ code: 1 });
    leaveOut(search, "policy/ruleset/find");
    await ok(search, ...PIPELINE);
    await ok(search, "verify");
    expect(await ownerOf("find")).toBe("shop");
  });

  it("only after a pending commit to it is decided", async () => {
    merge(search, FIND, rulesetText("find", 1, "search"));
    await ok(search, "apply", "--confirm-within", "10m");
    merge(shop, FIND, rulesetText("find", 1, "search"));
    const take = () => run(shop, "apply", "--owner", "search");
    expect(await take()).toMatchObject(says(refused, "awaits confirmation"));
    await plane.must(["confirm"]);
    await passes(take());
  });
});

describe("a copy of a repo", () => {
  it("takes and deletes nothing of the original", async () => {
    const copy = shop.clone(join(plane.directory, "copy"));
    copy.rename("billing");
    merge(copy, WEB, undefined);
    expect(await run(copy, ...PIPELINE)).toMatchObject(says(refused, "ruleset db (repo shop)"));
    expect(await run(copy, ...PIPELINE, "--owner", "shop")).toMatchObject(
      says(refused, "would stay live"),
    );
    copy.put(DB, undefined);
    merge(copy, FIX, rulesetText("fix", 1, "billing"));
    expect(await ok(copy, ...PIPELINE, "--prune")).toContain("shop, which keeps its documents");
    await ok(shop, "verify");
  });

  it("with the same name and another history is told so, and is not advised to undo", async () => {
    const other = GitRepo.create(join(plane.directory, "other"), "shop", ["prod"]);
    merge(other, FIX, rulesetText("fix", 1));
    for (const command of [[...PIPELINE, "--undo", "1"], ["plan"], ["pull", "--drift"]]) {
      const outcome = await run(other, ...command);
      expect(outcome).toMatchObject(says(refused, "another repo has the name shop"));
      expect(outcome.stderr).not.toMatch(/--undo|git pull/);
    }
    shop.git("checkout", "-q", "--orphan", "rewritten");
    shop.commit("Start again with the same documents");
    expect(await run(shop, "apply")).toMatchObject(says(refused, "--owner shop"));
    await ok(shop, "apply", "--owner", "shop");
    await ok(shop, "verify");
  });

  it("with Windows line ends has no change, and causes none", async () => {
    const windows = shop.clone(join(plane.directory, "windows"), "-c", "core.autocrlf=true");
    const file = join(windows.root, "gateways/shop/resources", WEB);
    expect(readFileSync(file, "utf8")).toContain("\r\n");
    await ok(windows, "plan", "--check");
    await ok(windows, "verify");
    expect(await plane.must(["apply", "-f", file])).toContain("nothing changed");
    await ok(windows, "pull", "--yes");
    expect(readFileSync(file, "utf8")).toContain("\r\n");
    merge(windows, DB, rulesetText("db", 1).replaceAll("\n", "\r\n"));
    await ok(windows, "apply");
    shop.git("pull", "-q", windows.root, "main");
    await ok(shop, "plan", "--check");
    await passes(byHand(rulesetText("web", 2)));
    await ok(windows, "pull", "--drift");
  });
});

describe("a rollback", () => {
  let before: string;
  let mistake: string;
  beforeEach(async () => {
    before = await head();
    merge(shop, DB, rulesetText("db", 22));
    await ok(shop, "apply");
    mistake = await head();
    merge(search, FIND, undefined);
    await ok(search, ...PIPELINE);
    await passes(byHand(rulesetText("fix", 1)));
  });
  const rollback = (...flags) => plane.ringwall(["rollback", "--yes", ...flags]);

  it("of the whole tree is refused, with advice that spares the other team", async () => {
    const outcome = await rollback("--to", before);
    expect(outcome).toMatchObject(says(refused, "ruleset find (repo search)"));
    expect(outcome.stderr).toContain("--owner shop restores only");
    expect(await rollback("--to", before, "--owner", "shpo")).toMatchObject({ code: usage });
    await passes(
      rollback("--to", before, "--owner", "shop", "--owner", "search", "--owner", "nobody"),
    );
    expect([await live(FIX), await ownerOf("find")]).toEqual([undefined, "search"]);
    expect(await ok(shop, "plan")).not.toContain(FIND);
    expect(await run(search, ...PIPELINE)).toMatchObject(says(refused, "changed live"));
  });

  it.each(["one commit", "one repo"])("of %s leaves the rest", async (what) => {
    const flags = what === "one repo" ? ["--to", before, "--owner", "shop"] : ["--commit", mistake];
    await passes(rollback(...flags));
    expect([await live(DB), await live(FIND), await live(FIX)]).toEqual([
      expect.stringContaining("5432"),
      undefined,
      expect.any(String),
    ]);
    await ok(search, "plan", "--check");
    expect(await run(shop, "apply")).toMatchObject(says(refused, "changed live"));
  });

  it("of one commit is refused if a later one changed the same document", async () => {
    await passes(byHand(rulesetText("db", 23)));
    expect(await rollback("--commit", mistake)).toMatchObject(says(refused, "later commits"));
  });

  it("lets an author with a scope undo hers after others have committed", async () => {
    const hers = `${Number(mistake) + 1}`;
    expect(await asSearch(["rollback", "--to", mistake, "--yes"])).toMatchObject(
      says(denied, "--commit N"),
    );
    await passes(asSearch(["rollback", "--commit", hers, "--yes"]));
    expect([await live(FIND), await live(FIX)]).toEqual([expect.any(String), expect.any(String)]);
  });
});

it("a team cannot delete what an automatic rollback needs", async () => {
  const billing = GitRepo.create(join(plane.directory, "billing"), "billing", ["prod"]);
  const ssh = documentPath("service", "ssh");
  merge(billing, FIX, rulesetText("fix", 2, "billing"));
  merge(billing, ssh, "kind: Service\nname: ssh\nentries: [tcp/22]\n");
  await ok(billing, "apply");
  merge(shop, WEB, rulesetText("web", 1).replace(/entries: .*/, "services: [ssh]"));
  await ok(shop, "apply");
  shop.put(DB, rulesetText("db", 2));
  merge(shop, WEB, rulesetText("web", 443));
  await ok(shop, "apply", "--confirm-within", "10m");
  merge(billing, ssh, undefined);
  expect(await run(billing, ...PIPELINE)).toMatchObject(says(refused, "needs service ssh"));
  await plane.must(["confirm"]);
  await ok(billing, ...PIPELINE);
  await ok(billing, "verify");
});

it("teams that merge at once all succeed", async () => {
  for (const port of [1, 2]) {
    merge(shop, DB, rulesetText("db", port));
    merge(search, FIND, rulesetText("find", port, "search"));
    const digest = JSON.parse(await ok(search, "plan", "--json")).planSha256;
    await Promise.all([ok(shop, "apply"), ok(search, "apply", "--plan-sha256", digest)]);
  }
  await Promise.all([ok(shop, "verify"), ok(search, "verify")]);
});

it("an apply that is overtaken plans again, unless it uses what the other commit changed", async () => {
  const ssh = (port) => `kind: Service\nname: ssh\nentries: [tcp/${port}]\n`;
  const apply = ["--context", plane.nats.keysOf("admin"), "--nats-url", plane.nats.url, "apply"];
  const overtakenBy = (text) =>
    runOvertaken([...apply, ...shop.options], () => passes(asSearch(["apply", "-f", "-"], text)));
  merge(shop, DB, rulesetText("db", 1));
  await passes(overtakenBy(ssh(22)));
  merge(shop, DB, rulesetText("db", 1).replace(/entries: .*/, "services: [ssh]"));
  expect(await overtakenBy(ssh(23))).toMatchObject(
    says(refused, "another commit was applied first"),
  );
  expect(await live(DB)).toContain("[1]");
});

it("every owner is known, however many pages they take", async () => {
  const names = Array.from({ length: 1800 }, (_, at) => `${"s".repeat(58)}-${1000 + at}`);
  const services = names.map((name) => `kind: Service\nname: ${name}\nentries: [tcp/1]\n`);
  await passes(asSearch(["apply", "-f", "-"], services.join("---\n")));
  const listed = JSON.parse(await plane.must(["get", "services", "--json"])).services;
  expect(listed.filter(({ owner }) => owner?.name === "team=search")).toHaveLength(names.length);
}, 300_000);

describe("the pipeline does not undo an apply", () => {
  let clone: GitRepo;
  beforeEach(() => {
    clone = shop.clone(join(plane.directory, "clone"));
    merge(shop, documentPath("ruleset", "other"), rulesetText("other", 1));
    clone.git("pull", "-q");
  });

  it.each([
    ["changes a rule", DB, rulesetText("db", 1)],
    ["adds a rule", FIX, rulesetText("fix", 1)],
    ["deletes a rule", DB, undefined],
  ])("from a working tree that %s", async (_, path, text) => {
    clone.put(path, text);
    await ok(clone, ...PIPELINE);
    merge(shop, WEB, rulesetText("web", 8443));
    expect(await run(shop, ...PIPELINE)).toMatchObject(
      says(refused, `changed live\n  ${documentText(path)}`),
    );
    const { estate } = await exportLive(plane);
    expect(await ok(shop, "plan", "--estate", estate)).toContain("replace 1 file changed live");
    merge(shop, path, text);
    merge(shop, path, rulesetText(path.split("/")[2], 2));
    await ok(shop, ...PIPELINE);
  });

  it("from a branch that was never merged, and can pull it", async () => {
    merge(clone, DB, rulesetText("db", 1));
    await ok(clone, "apply");
    expect(await run(shop, ...PIPELINE)).toMatchObject({ code: refused });
    await ok(shop, "pull", "--drift");
    shop.commit();
    await ok(shop, ...PIPELINE);
    expect(await live(DB)).toContain("[1]");
  });

  it("from a folder outside Git", async () => {
    await ok(shop, "apply");
    rmSync(join(clone.root, ".git"), { recursive: true });
    clone.put(DB, rulesetText("db", 1));
    await ok(clone, "apply", "--undo", await head());
    expect(await run(shop, ...PIPELINE)).toMatchObject(says(refused, "changed live"));
  });

  it("but an author can go on with a draft, which another working tree keeps", async () => {
    for (const port of [1, 2]) {
      clone.put(DB, rulesetText("db", port));
      await ok(clone, "apply");
    }
    shop.put(WEB, rulesetText("web", 1));
    expect(await run(shop, "apply")).toMatchObject(says(refused, "ruleset db"));
  });
});

describe("an overlay that was pulled", () => {
  const db = (...cidrs) =>
    rulesetText("db", 5432).replace(/peers: .*/, `peers: [${cidrs.map((it) => `{cidr: ${it}}`)}]`);
  beforeEach(async () => {
    merge(shop, DB, db("10.8.0.0/16", "10.9.0.0/16"));
    await ok(shop, "apply");
    await passes(byHand(db("10.7.0.0/16", "10.8.0.0/16", "10.9.0.0/16")));
    expect(await ok(shop, "pull", "--drift")).toContain(
      "hide all later changes to\n    ruleset db",
    );
    shop.commit();
  });

  it.each(["before", "together with"])(
    "%s a revocation fails the plan and the apply",
    async (when) => {
      if (when === "before") await ok(shop, "apply");
      merge(shop, DB, db("10.8.0.0/16"));
      const { estate } = await exportLive(plane);
      for (const command of [["plan"], ["plan", "--estate", estate], PIPELINE]) {
        expect(await run(shop, ...command)).toMatchObject(says(refused, "10.9.0.0/16"));
      }
      merge(shop, DB, db("10.7.0.0/16", "10.8.0.0/16"), "prod");
      await ok(shop, "apply");
      merge(shop, DB, undefined);
      expect(await run(shop, ...PIPELINE)).toMatchObject(says(refused, "keeps open"));
      await ok(shop, ...PIPELINE, "--override", "only prod has it");
      expect(await plane.must(["history"])).toContain("only prod has it");
    },
  );

  it("lets the base open more, and is named once it can go", async () => {
    merge(shop, DB, db("10.7.0.0/16", "10.8.0.0/16", "10.9.0.0/16"));
    expect(await ok(shop, "apply")).toContain("base says the same\n    ruleset db (overlay)");
  });
});

it("a team's connection test is a warning for a quarantine, and stops no later apply", async () => {
  await plane.operator.report({
    id: "search-2",
    labels: { team: "search" },
    addresses: ["10.1.0.3"],
  });
  const tests = "tests: [{from: team=search, to: team=search, allowed: [9200/tcp]}]";
  const path = "tests/connection-tests/find/connection-tests.yaml";
  merge(search, path, `kind: ConnectionTests\nname: find\n${tests}\n`);
  await ok(search, "apply");
  const outcome = await plane.ringwall(["quarantine", "search-1"]);
  expect(outcome).toMatchObject(says(0, "does not pass"));
  expect(outcome.stdout).toContain("everything → ");
  expect(outcome.stdout).not.toContain("open connections will end");
  merge(search, FIX, rulesetText("fix", 1, "search"));
  // The quarantined host has no agent to wait for.
  await ok(search, "apply", "--no-wait");
  await plane.must(["quarantine", "search-1", "--release"]);
});
