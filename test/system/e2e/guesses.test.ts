// What a new user types against the example shop. Each guess works, or prints a step that does.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { runCli } from "@ringwall/cli/testing";
import { freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { splitShellWords } from "../../../packages/base/text-formats/src/shell-words.ts";
import { DevProcess } from "../../support/cli/dev-process.ts";
import { ROOT } from "../../support/plane/paths.ts";

const RULE = `kind: Ruleset
name: bastion-to-db
scope: role=db-primary
rules:
  - peers: [role=bastion]
    ports: [5432]
`;
const SHOP = join(ROOT, "examples/shop");
const COLUMNS = 80;

let directory: string;
let dev: DevProcess;

/** Runs a line as a shell would. FILE is a file with one rule, and SHOP the example's repo. */
function type(line: string, options = {}) {
  const [command, input = ""] = line
    .replace("FILE", join(directory, "rule.yaml"))
    .replace("SHOP", SHOP)
    .split(" <<< ");
  const stdin = Readable.from(splitShellWords(input).words.map((word) => Buffer.from(word)));
  return runCli([...dev.reach, "--env", "prod", ...splitShellWords(command).words], {
    stdin,
    ...options,
  });
}

async function succeed(line: string, options = {}): Promise<string> {
  const { code, stdout, output } = await type(line, options);
  expect(code, `${line}\n${output}`).toBe(0);
  return stdout;
}

const withInput = (text: string) => ({ stdin: Readable.from([Buffer.from(text)]) });

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-guesses-"));
  await writeFile(join(directory, "rule.yaml"), RULE);
  dev = new DevProcess(join(directory, "state"), await freePort(), false, true);
  await dev.synced();
  await succeed("label batch-1 team=reports --wait=90");
}, 240_000);

afterAll(async () => {
  await dev?.stop();
  await rm(directory, { recursive: true, force: true });
});

describe("a guessed command", { timeout: 120_000 }, () => {
  it.each([
    ["get hosts", "18 workloads"],
    ["get workload db-1", "db-1"],
    ["get rules", "12 rulesets"],
    ["get ruleset payments", "from-api-and-cart"],
    ["get route", "shop/payments"],
    ["get address-group corporate", "corporate"],
    ["get tests", "must-hold"],
    ["get rulesets -o json", '"rulesets": ['],
    ["status", /^you +admin, role admin$/m],
    ["apply FILE --dry-run", /^\+ ruleset bastion-to-db$.*^opens 1$/ms],
    ["apply FILE --layer overlay --dry-run", "+ ruleset bastion-to-db (overlay)"],
    ["mode cart-1 enforce --dry-run", "would have set enforced"],
    ["delete rulesets reporting --dry-run --override unused", "- ruleset reporting"],
    ["delete Ruleset reporting --dry-run --override unused", "- ruleset reporting"],
    [
      "explain api-1 db-1",
      /ALLOWED {2}5432\/tcp {2}\(database\/from-services\).*everything else is denied/s,
    ],
    ["explain batch-1 db-1 --expect-verdict denied", "everything is denied"],
    ["explain api-1 payments-1", /is denied\s+gap: the agent of payments-1 only writes/],
    ["explain web-1 cart-1", "the rules allow nothing, but the rest passes"],
    ["explain role=api db-1", /5432\/tcp {2}api-1, api-2 → db-1/],
    ["explain stg-web-1 stg-api-1", "every tcp port"],
    ["explain payments-1 api.payments.example.com", /ALLOWED {2}443\/tcp/],
    ["explain api-1 db-1:5432", "ALLOWED  api-1 → db-1 5432/tcp"],
    ["explain web-1 db-1:53/udp", "DENIED  web-1 → db-1 53/udp"],
    ["explain api-1 db-1 postgres", "ALLOWED  api-1 → db-1 5432/tcp"],
    ["explain web-1 db-1:postgres", /peers: \[.*role=web.*\]\n {4}ports: \[5432\]/],
    ["explain api-1 cache-1 redis", /ALLOWED.*6379, 16379\/tcp/],
    ["explain metrics-1 db-1 exporters --expect-verdict allowed", "9100-9199/tcp"],
    ["explain payments-1 api.payments.example.com:443", "ALLOWED"],
    ["explain payments-1 [2001:db8::1]:443", "2001:db8::1 443/tcp"],
  ])("%s works", async (line, wanted) => {
    expect(await succeed(line)).toMatch(wanted);
  });

  it.each([
    ["list", "18 workloads"],
    ["ls services", "postgres"],
    ["describe db-1", "database/from-services"],
    ["describe workload db-1", "database/from-services"],
    ["describe ruleset api", "kind: Ruleset"],
    ["edit service postgres", "ports: [5432]"],
    ["diff FILE", "opens 1"],
    ["diff SHOP", "0 added"],
    ["validate FILE", ""],
    ["plan FILE", "opens 1"],
    ["plan SHOP", "0 added"],
    ["can-i web-1 db-1 5432", "DENIED"],
    ["permit web-1 db-1 5432", "How to allow"],
    ["grant batch-1 db-1:5432", "would allow"],
    ["block web-1", "web-1"],
    ["enforce cart-1", "set enforced"],
    ["simulate cart-1", "set simulation"],
    ["revert", "nothing was written"],
    ["undo 2", "nothing was written"],
    ["rollback 2", "nothing was written"],
    ["logs", "5432/tcp"],
    ["log", "label batch-1"],
    ["whoami", "role admin"],
    ["get flows", "5432/tcp"],
    ["get policies", "12 rulesets"],
    ["get pods", "18 workloads"],
    ["label role=web tier=front", "+ inventory tier-front"],
    ["flows --denied", /den/],
    ["get rules --unused", /rule/],
    ["token create --reusable --ttl 30d", /^rwj1\./],
    ["diff 1 2", "label batch-1"],
  ])("%s prints a step that works", async (line, wanted) => {
    const { code, stderr } = await type(line);
    expect(code, stderr).not.toBe(0);
    const [, step] = /^→ .*: ringwall (.*)$/m.exec(stderr) ?? [];
    expect(step, stderr).toBeDefined();
    expect(await succeed(step)).toMatch(wanted);
  });

  it.each([
    ["delete host web-2", "workload deregister web-2"],
    ["workload rm web-2", "workload deregister web-2"],
    ["agent uninstall", "agent down"],
  ])("%s names a command that this example must not run", async (line, step) => {
    expect((await type(line)).stderr).toContain(`: ringwall ${step}\n`);
    await succeed(`${step} --help`);
  });

  it.each([
    "{ kind: Host, name: a, address: 10.7.0.1 }",
    "{ kind: Inventory, name: a, workload: a, address: 10.7.0.1 }",
  ])("%s leads to the import", async (text) => {
    const { stderr } = await type("apply -", withInput(text));
    const [, step] = /`ringwall (import .*?)`/.exec(stderr.replace(/\s+/g, " ")) ?? [];
    const imported = await type(step.replace("FILE", "-"), withInput("Hostname,IP\na,10.7.0.1\n"));
    expect(imported.stderr).not.toContain("warning");
    expect(await succeed("get workload a")).toContain("10.7.0.1");
    await succeed("workload deregister a");
  });

  it("still gets a suggestion for a typo", async () => {
    expect((await type("staus")).stderr).toContain("Did you mean status?");
  });

  it("does not take a port's typo for a question about all ports", async () => {
    expect((await type("explain api-1 db-1:postgress")).stderr).toContain(
      "not a port, a protocol or a Service",
    );
  });
});

it("explain without a port agrees with explain for each port", { timeout: 240_000 }, async () => {
  const ports = [22, 443, 5432, 6379, 8080, 8444, 9099, 9100, 9199, 9200];
  for (const [from, to] of [
    ["bastion-1", "db-1"],
    ["metrics-1", "payments-1"],
    ["api-1", "cache-1"],
    ["payments-1", "db-1"],
  ]) {
    const { open } = JSON.parse(await succeed(`explain ${from} ${to} --json`));
    const listed = open.rows.flatMap(
      (row) => /([\d, -]+)\/tcp/.exec(row.ports)?.[1].split(",") ?? [],
    );
    const spans = listed.filter((text) => text.trim()).map((text) => text.split("-").map(Number));
    for (const port of ports) {
      const { allowed } = JSON.parse(await succeed(`explain ${from} ${to}:${port} --json`));
      const isListed = spans.some(([start, end = start]) => start <= port && port <= end);
      expect(isListed, `${from} → ${to}:${port}`).toBe(allowed);
    }
  }
});

describe("a guessed document", { timeout: 120_000 }, () => {
  const head = "kind: Ruleset\nname: guess\nscope: role=db-primary\n";
  const apply = (text: string) => type("apply - --dry-run", withInput(text));

  it.each([
    `${head}rules: [{ peers: [role=bastion], ports: [5432] }]`,
    `${head}rules: [{ peers: role=bastion, ports: 5432 }]`,
    `${head}rules: [{ peers: [10.77.0.0/16], ports: [8080, 53/udp] }]`,
    `kind: Service\nname: pg\nports: [5432]\n---\n${head}rules: [{ peers: [role=bastion], services: [pg] }]`,
  ])("%j works", async (text) => {
    expect((await apply(text)).output).toMatch(/^opens \d/m);
  });

  it.each([
    [`${head}rules: [{ GUESS, ports: [5432] }]`, "from: [role=bastion]"],
    [`${head}outbound: [{ GUESS, ports: [5432] }]`, "to: [role=metrics]"],
    [`${head}rules: [{ peers: [role=bastion], GUESS }]`, "port: 5432"],
    [`${head}rules: [{ GUESS, ports: [5432] }]`, "peers: { role: bastion }"],
    [`${head}GUESS`, "ingress: []"],
    [`${head}GUESS`, "rules: allow bastion"],
    [
      "kind: Ruleset\nname: guess\nGUESS\nrules: [{ peers: [role=bastion], ports: [1] }]",
      "selector: role=db",
    ],
    [
      "GUESS\nname: guess\nscope: role=api\nrules: [{ peers: [role=bastion], ports: [1] }]",
      "kind: Policy",
    ],
    ["kind: AddressGroup\nname: guess\nGUESS", "addresses: [10.0.0.1]"],
    ["kind: Service\nname: guess\nGUESS", "port: 5432"],
  ])("%j with %s shows a form that works", async (text, guess) => {
    const { code, stderr } = await apply(text.replace("GUESS", guess));
    expect(code, stderr).toBe(3);
    const [, form] = /; write (.*)$/m.exec(stderr) ?? [];
    // The shop's tests may forbid the example in the form.
    await succeed("apply - --dry-run --override test", withInput(text.replace("GUESS", form)));
  });

  it("says how to fix a Containers document that matches no host", async () => {
    const text = "{ kind: Containers, name: shop, project: shop, hosts: engine=docker }";
    const [, step] = /get no rules; .*: ringwall (label HOST .*)$/m.exec(
      (await apply(text)).stderr,
    );
    await succeed(step.replace("HOST", "batch-1"));
    expect((await apply(text)).stderr).toBe("");
  });
});

describe("get -o yaml", { timeout: 120_000 }, () => {
  it.each([
    "rulesets",
    "services",
    "address-groups",
    "traffic-routes",
    "inventory",
    "tests",
    "ruleset payments",
  ])("prints %s so that apply changes nothing", async (what) => {
    const text = await succeed(`get ${what} -o yaml`);
    expect(await succeed("apply -", withInput(text))).toContain("nothing changed");
  });

  it("keeps a directive, a tab, and a file without a final line end apart from the next", async () => {
    await succeed("apply -", withInput("%YAML 1.2\n---\nkind: Service\nname: z1\nports:\t[1]\n"));
    await succeed("apply -", withInput('{"kind": "Service", "name": "z0", "ports": [2]}'));
    const text = await succeed("get services z0 z1 -o yaml");
    expect(await succeed("apply - --dry-run", withInput(text))).toMatch(/0 added.*1 the same/);
  });
});

it("status shows an author's role and scope", { timeout: 120_000 }, async () => {
  const folder = join(directory, "alice");
  const keys = join(directory, "state/keys");
  await succeed(
    `operator add alice --role author --scope team=search --keys ${keys} --out ${folder}`,
  );
  const { stdout } = await runCli(["--context", folder, "status"]);
  expect(stdout).toMatch(/^you +alice, role author, scope team=search, until 20/m);
});

describe("the output of the first hour", { timeout: 120_000 }, () => {
  const PUZZLING =
    /[0-9a-f]{32}|\b(core|environment)\/(policy|tests)\/|\/64\b(?!\.)|SLOTS|partition|--cut-established/;

  it.each([
    "apply FILE --wait=90",
    "trace",
    "status",
    "history",
    "show 2",
    "get rulesets",
    "get inventory",
    "explain stg-api-1 payments-1:8444",
    "explain role=api role=db-primary",
    "test",
    "plan --repo SHOP --flows",
    "delete ruleset database --dry-run",
    "delete ruleset card-data payments",
    "label stg-api-1 env=prod role=db-primary --dry-run",
    "rollback --to 1 --dry-run",
    "rollback --yes --wait=90",
    "render --repo SHOP",
    "verify --repo SHOP",
  ])("of %s fits a terminal, and shows no internals", async (line) => {
    const { code, output } = await type(line, { columns: COLUMNS });
    expect(code, output).not.toBe(2);
    expect(output).not.toMatch(PUZZLING);
    // A path has no place to break.
    const isFoldable = (text) => text.length > COLUMNS && !/\S{50}/.test(text);
    expect(output.split("\n").filter(isFoldable)).toEqual([]);
  });

  it("of --help fits one screen", async () => {
    const lines = (await succeed("--help", { columns: COLUMNS })).trimEnd().split("\n");
    expect(lines.length).toBeLessThan(24);
    expect(lines.filter((line) => /^ {2}[a-z]+ {2}/.test(line))).toHaveLength(12);
  });
});
