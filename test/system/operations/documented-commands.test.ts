import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { EXAMPLES } from "../../../packages/operator/cli/src/help/examples.ts";
import { commandBlocks, namedCommands } from "../../support/docs/commands.ts";
import { readPage } from "../../support/docs/pages.ts";
import { ScratchCheckout } from "./scratch-checkout.ts";

const COMPOSE = "test/release/containers runs these commands";
const GUIDES = "guides.test.ts runs these commands, and compares their output";
const PIPELINES = "pipeline-guide.test.ts runs them, and the jobs of the workflow";
const INSTALL = "test/system/e2e/server-init.test.ts runs these commands";
const PACKAGES = "test/release/install runs these commands, as root";
const CLUSTER = "test/release/kubernetes/cluster runs these commands on a cluster";
const DOCKER = "test/system/kernel/guests-guide.test.ts runs it with a Docker engine";
const CONTAINERS = "test/system/kernel/containers/guide.test.ts runs them with a Docker engine";
const ROUTES = "test/system/kernel/routing/guide.test.ts runs them on hosts with real agents";
const OWN_PROGRAMS =
  "test/release/packages/installed/own-programs.test.ts runs them with the packed libraries";
const RESTORE = "test/release/install/backup.test.ts runs it under systemd";

/**
 * Blocks that need more than a shell and a control plane, with the test that runs them or why none
 * does.
 */
const ELSEWHERE: Readonly<Record<string, string>> = {
  "npm start": "runs beside everything here; `npm test` is what CI runs before this",
  "sudo npx ringwall demo --kernel": "test/system/kernel/demo.test.ts runs it, as root",
  "compose=start": COMPOSE,
  "compose=tour": COMPOSE,
  "compose=look": COMPOSE,
  "compose=keys": COMPOSE,
  "compose=backup": COMPOSE,
  "compose=restore": COMPOSE,
  "compose=copy-backups": "test/release/containers/backup.test.ts runs it",
  "compose=remove": COMPOSE,
  "compose=observe": COMPOSE,
  "compose=traced-commit": COMPOSE,
  "compose=undo-traced-commit": COMPOSE,
  "compose=unobserve": COMPOSE,
  "npx ringwall dev": "test/release/packages runs it from the installed package",
  "ringwall keys init KEYS --url nats://HOST:4222":
    "test/release/compatibility migrates a stored release",
  "ringwall token create --id db-1 > db-1.token":
    "test/release/compatibility joins a migrated host",
  "ringwall console": "runs until Ctrl-C; test/system/console starts it, and looks at every page",
  "ssh -L 4280:127.0.0.1:4280 HOST": "needs another machine",
  "console=share":
    "needs an identity provider; test/system/console/sign-in.test.ts uses these options",
  "console=helm":
    "needs a cluster and an identity provider; `.ci/run kubernetes` renders the chart",
  "docker=network": DOCKER,
  "docker=route": DOCKER,
  "containers=server": PACKAGES,
  "containers=look": CONTAINERS,
  "containers=host": PACKAGES,
  "containers=admit": CONTAINERS,
  "containers=suggest": CONTAINERS,
  "containers=rules": CONTAINERS,
  "containers=enforce": CONTAINERS,
  "containers=routes": CONTAINERS,
  "containers=run": CONTAINERS,
  "containers=tour": "test/project/docs checks that the containers guide has the same steps",
  "import=join": PACKAGES,
  "lifecycle=token": PACKAGES,
  "lifecycle=retire": PACKAGES,
  "install=init": PACKAGES,
  "install=deb": PACKAGES,
  "install=tarball": PACKAGES,
  "install=start": PACKAGES,
  "install=join": PACKAGES,
  "install=policy": PACKAGES,
  "install=simulate": PACKAGES,
  "install=enforce": PACKAGES,
  "install=rejoin": PACKAGES,
  "install=token": INSTALL,
  "install=operator": INSTALL,
  "install=cluster-init": PACKAGES,
  "install=cluster-copy": PACKAGES,
  "install=cluster-replace": PACKAGES,
  "install=names": PACKAGES,
  "install=plain-init": INSTALL,
  "install=plain-start": INSTALL,
  "drill=backup": RESTORE,
  "drill=restore": RESTORE,
  "drill=add-backups": "test/release/install/daily-backup.test.ts runs it under systemd",
  "drill=journals": PACKAGES,
  "drill=restore-tar": RESTORE,
  "drill=cluster-restore": RESTORE,
  "drill=two-lost": PACKAGES,
  "drill=grow-init": RESTORE,
  "drill=grow-copy": RESTORE,
  "drill=grow-switch": RESTORE,
  "drill=grow-restore": RESTORE,
  "drill=grow-back": RESTORE,
  "drill=accept": RESTORE,
  "drill=empty": RESTORE,
  "drill=inspect": RESTORE,
  "drill=accept-empty": RESTORE,
  "drill=admit": RESTORE,
  "drill=rebuild": RESTORE,
  "guide=changes": GUIDES,
  "teams=repos": PIPELINES,
  "teams=keys": PIPELINES,
  "routes=admin": ROUTES,
  "routes=web-1": ROUTES,
  "routes=api-2": ROUTES,
  "routes=api-3": ROUTES,
  "routes-database=admin": "test/system/kernel/routing/database.test.ts runs them with PostgreSQL",
  "upgrade=routes": "needs a cluster; `.ci/run kubernetes` checks its files",
  "kubectl get ns,pods,svc,netpol -A -o json > cluster.json":
    "needs a cluster; test/system/e2e/kubernetes-policies.test.ts runs the ringwall commands",
  "example=agent-install": OWN_PROGRAMS,
  "example=agent-run": OWN_PROGRAMS,
  "example=agent-status": OWN_PROGRAMS,
  "example=agent-refuse": OWN_PROGRAMS,
  "example=agent-recover": OWN_PROGRAMS,
  "example=client-install": OWN_PROGRAMS,
  "example=client-run": OWN_PROGRAMS,
  "files=init": "test/system/e2e/init.test.ts runs it on a control plane of its own",
  "kubernetes=prune":
    "needs a cluster; test/system/e2e/missing-pods.test.ts runs the ringwall command",
  "kubernetes=install": CLUSTER,
  "kubernetes=connect": CLUSTER,
  "kubernetes=nodes": CLUSTER,
  "kubernetes=uninstall": CLUSTER,
  "kubernetes=hook": CLUSTER,
  "kubernetes=webhook": CLUSTER,
  "kubernetes=replace-pods": CLUSTER,
  "kubernetes=replace-server": CLUSTER,
  "kubernetes=grow": CLUSTER,
  "kubernetes=restore": CLUSTER,
  "kubernetes=copy-backups": CLUSTER,
  "kubernetes=go-back": CLUSTER,
  "kubernetes=take-over": CLUSTER,
  "kubernetes=delete-store": CLUSTER,
  "kubernetes=root": CLUSTER,
  "kubernetes=template": CLUSTER,
  "kubernetes=offline": CLUSTER,
  "kubernetes=cleanup": CLUSTER,
  "kubernetes=observe": CLUSTER,
  "kubernetes=suggest": CLUSTER,
  "kubernetes=preview": CLUSTER,
  "kubernetes=enforce": CLUSTER,
  "kubernetes=database": CLUSTER,
  "kubernetes=follow-routes": CLUSTER,
  "kubernetes=follow-http-routes": CLUSTER,
  "kubernetes=check-route": CLUSTER,
  "kubernetes=canary": CLUSTER,
};

/** Output that the commands of a block, or else of its page, must produce. */
const PROMISED: Readonly<Record<string, readonly RegExp[]>> = {
  "quickstart=try": [/converged: \d+ agents/, /converged: 1 agent /, /^DENIED/m],
  "audit=past": [/^at .* UTC, commit \d+/m],
  "grant=allow": [
    /^allowed batch-1 to db-1 on 5432\/tcp: commit/m,
    /^grant \w+ ends at .* UTC, in 2h/m,
  ],
  "docs/quickstart.md": [/^would commit/m, /^opens 1/m, /^ALLOWED {2}bastion-1 → db-1/m],
};

/**
 * Matches read-only inline commands, which are run. The others are only checked against the CLI's
 * options.
 */
const LOOKS =
  /^ringwall (?:audit|doctor|explain|get|history|leases show|matrix|show|status|test|topology diff|trace)\b/;
const PLACEHOLDERS: readonly (readonly [string, string])[] = [
  ["FROM TO TARGET", "web-1 db-1 5432/tcp"],
  ["CALLER SERVICE", "api-1 shop/payments"],
  ["--context alice", "--context ~/.ringwall-admin"],
  ["KEYS/", ".ringwall/dev/keys/"],
  ["--repo .", "--repo examples/shop"],
  ["--who NAME", "--who admin"],
  ["NAME", "db-1"],
  ["NODE", "db-1"],
  ["GUEST", "db-1"],
  ["show N", "show 1"],
  ["show COMMIT", "show 2"],
  ["--since TIME --until TIME", "--since 1h --until 1s"],
];

/** Fits the blocks that name other hosts and times to the example fleet. */
const ADAPTED: Readonly<Record<string, (text: string) => string>> = {
  "audit=past": (text) => text.replaceAll(/--at \S+/g, "--at 1s").replace("=db ", "=db-primary "),
  "grant=allow": (text) => /^\$ (.*)/.exec(text)?.[1].replace("laptop-7", "batch-1") ?? "false",
};

/** The examples in `--help` that change nothing, and need only the example fleet and its repo. */
const HELP_EXAMPLES = Object.entries(EXAMPLES)
  .flatMap(([path, examples]) => examples.map((args) => `ringwall ${path} ${args}`))
  .filter(
    (text) => LOOKS.test(text) || /^ringwall (?:delete|flows|label|lint|plan|render) /.test(text),
  );

const EXPORT = "ringwall get workloads --export estate.json";

const blocks = commandBlocks();
let checkout: ScratchCheckout;

beforeAll(async () => {
  checkout = await ScratchCheckout.start();
}, 180_000);

afterAll(async () => {
  await checkout?.[Symbol.asyncDispose]();
}, 60_000);

describe("the commands in the documentation", { timeout: 240_000 }, () => {
  it.each(HELP_EXAMPLES)("include the example in --help: %s", async (text) => {
    const { code, said } = await checkout.run({ page: "examples/shop/README.md", text });
    expect(code, said).toBe(0);
  });

  it.each(blocks.filter(({ name }) => !(name in ELSEWHERE)))(
    "run as written in $page: $name",
    async (block) => {
      const text = ADAPTED[block.name]?.(block.text) ?? block.text;
      const { code, said } = await checkout.run({ ...block, text });
      expect(code, said).toBe(0);
      const promised = PROMISED[block.name] ?? PROMISED[block.page] ?? [];
      for (const words of promised) expect(said).toMatch(words);
    },
  );

  it("include every block that is listed as run elsewhere", () => {
    const names = new Set(blocks.map(({ name }) => name));
    expect(Object.keys(ELSEWHERE).filter((name) => !names.has(name))).toEqual([]);
  });

  it.each(namedCommands().filter((command) => LOOKS.test(command)))(
    "succeed when quoted inline: %s",
    async (named) => {
      const command = PLACEHOLDERS.reduce((all, [word, value]) => all.replace(word, value), named);
      const text = command.includes("estate.json") ? `${EXPORT}; ${command}` : command;
      const { code, said } = await checkout.run({ page: "README.md", text });
      expect(code, said).toBe(0);
    },
  );

  it("in docs/policies/ci.md check a change without a control plane", async () => {
    const page = "examples/shop/README.md";
    expect(await checkout.run({ page, text: EXPORT })).toMatchObject({ code: 0 });
    await checkout.stop();
    const jobs = [...readPage("docs/policies/ci.md").matchAll(/ringwall .* --estate [^`\n]*/g)];
    expect(jobs).toHaveLength(2);
    for (const [job] of jobs) {
      const { code, said } = await checkout.run({ page, text: `RINGWALL_ENVIRONMENT=prod ${job}` });
      expect(code, said).toBe(0);
    }
    const plan = await readFile(join(checkout.root, "examples/shop/plan.md"), "utf8");
    expect(plan).toContain("ringwall plan: shop for prod");
  });
});
