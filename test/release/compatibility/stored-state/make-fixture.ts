// Has a release write a small store and agent state, and saves both and a backup as a fixture. See README.md.
import { execFileSync } from "node:child_process";
import { existsSync, globSync, statSync } from "node:fs";
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { homedir, hostname, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { TOMBSTONE_TTL_MS } from "@ringwall/streams";
import { eventually } from "@ringwall/testkit";
import { churnPods, FORGOTTEN_JOB } from "./deleted-pods.ts";
import {
  fillSpareDirectory,
  startContainerHost,
  startFailingEndpoint,
  startServicesHost,
} from "./extra-agents.ts";
import {
  ARCHIVE_FILE,
  AUTHOR_FOLDER,
  BACKUP_FILE,
  CONTAINER_HOST,
  EARLY_BACKUP_FILE,
  FIXTURES,
  REPORT_FILE,
  REPOS_FOLDER,
  readFollowedRoutes,
  readPolicy,
  reportRoutes,
  reportRules,
  reportState,
  SERVICES_HOST,
  SPARE_FOLDER,
  type StateReport,
  WIDE_POD,
} from "./fixture.ts";
import { startFixtureCluster } from "./fixture-cluster.ts";
import { endsWithRollback, writeHistory } from "./history.ts";
import { KEEP_HISTORY } from "./open-fixture.ts";
import { writeOwners } from "./owners.ts";
import { ROUTE_FLEET, startRelease } from "./release.ts";

/** Logs, configuration and context files hold local paths, and `dev` writes them again. */
const KEPT = [
  "nats/jetstream/**",
  "agents/**/policy*",
  "agents/*/guests/**",
  "agents/*/guests.watermark",
  `${CONTAINER_HOST}/{policy*,containers,container-subnets,guests.watermark,guests/**}`,
  `{${SPARE_FOLDER},${REPOS_FOLDER}}/**`,
  `${AUTHOR_FOLDER}/*.{creds,pem}`,
  `${SERVICES_HOST}/{policy*,draining,drain.request*}`,
  "keys/root/keys.json",
  "keys/agents/*.{creds,pem}",
  "keys/registrar/revocations.*",
  "keys/*/*.jsonl",
];

/** A real store has checkpoints, which by default take ten minutes to appear. */
const VARIABLES = {
  RINGWALL_AUTHOR: "fixture",
  RINGWALL_KEEPER_CHECKPOINT_MS: "2000",
  RINGWALL_KEEPER_CHECKPOINT_LOOK_MS: "500",
  ...KEEP_HISTORY,
};

/** Sets the clock of every Node process back, so far that its tombstones have expired by now. */
const CLOCK_BEHIND = `--import=data:text/javascript,${encodeURIComponent(
  `const now = Date.now; Date.now = () => now() - ${TOMBSTONE_TTL_MS + 3_600_000};`,
)}`;

async function writeState(
  checkout: string,
  stateDir: string,
  confirms: boolean,
): Promise<StateReport> {
  await using cluster = await startFixtureCluster({
    hasRoutes: true,
    followsRoutes: true,
    hasWideSets: true,
  });
  const variables = { ...VARIABLES, ...cluster.environment };
  const start = (more = {}) =>
    startRelease(checkout, stateDir, { ...variables, ...more }, ROUTE_FLEET);
  // The agents join first, because NATS would refuse a join token from the past.
  await (await start())[Symbol.asyncDispose]();
  const past = await start({ NODE_OPTIONS: CLOCK_BEHIND });
  const forgotten = await churnPods(past, cluster.server, FORGOTTEN_JOB).finally(() =>
    past[Symbol.asyncDispose](),
  );
  await using release = await start();
  const followed = () => readFollowedRoutes(release);
  await eventually("the TCPRoute is stored", followed, ({ length }) => length > 0, 60_000);
  const writer = { checkout, stateDir, release };
  await using _endpoint = await startFailingEndpoint(writer);
  const checkpoints = join(stateDir, "nats/jetstream/*/streams/rw-CHECKPOINTS/msgs/*.blk");
  const hasCheckpoint = () => globSync(checkpoints).some((file) => statSync(file).size > 0);
  await eventually("a checkpoint is stored", hasCheckpoint, Boolean, 60_000);
  await release.read("backup", join(stateDir, EARLY_BACKUP_FILE));
  await writeOwners(writer);
  await writeHistory(release, confirms);
  const deleted = await churnPods(release, cluster.server);
  await using _services = await startServicesHost(writer);
  // The disk works again only once the agent has stopped.
  using disk = new DisposableStack();
  await using _containers = await startContainerHost(writer);
  disk.use(await fillSpareDirectory(writer));
  const report = {
    ...(await reportState(release)),
    ...(await reportRules(release)),
    ...(await reportRoutes(release)),
    followedRoutes: await followed(),
    widePolicy: await readPolicy(release, WIDE_POD),
    deleted,
    forgotten,
  };
  await release.read("backup", join(stateDir, BACKUP_FILE), "--flows");
  if (await endsWithRollback(release)) throw new Error("the deadline passed too early; try again");
  return report;
}

async function checkPortable(stateDir: string, files: readonly string[], checkout: string) {
  // A short host name occurs in binary data by chance; default author names have it after an @.
  const host = hostname().length < 6 ? `@${hostname()}` : hostname();
  const local = [stateDir, checkout, `${homedir()}/`, host];
  for (const file of files) {
    const bytes = await readFile(join(stateDir, file));
    const found = local.find((text) => bytes.includes(text));
    if (found !== undefined) throw new Error(`${file} contains "${found}" from this machine`);
  }
}

async function makeFixture(checkout: string, name: string, confirms: boolean): Promise<void> {
  const target = join(FIXTURES, name);
  if (existsSync(target)) throw new Error(`${target} exists; fixtures are never rewritten`);
  const stateDir = await mkdtemp(join(tmpdir(), "ringwall-fixture-"));
  try {
    const report = await writeState(checkout, stateDir, confirms);
    const files = globSync(KEPT, { cwd: stateDir })
      .filter((file) => statSync(join(stateDir, file)).isFile())
      .sort();
    await checkPortable(stateDir, files, checkout);
    await mkdir(target, { recursive: true });
    for (const file of [BACKUP_FILE, EARLY_BACKUP_FILE]) {
      await copyFile(join(stateDir, file), join(target, file));
    }
    const anonymous = ["--owner=0", "--group=0", "--numeric-owner"];
    const archive = join(target, ARCHIVE_FILE);
    execFileSync("tar", ["-czf", archive, ...anonymous, "-C", stateDir, ...files]);
    const release = execFileSync("git", ["rev-parse", "HEAD"], { cwd: checkout, encoding: "utf8" });
    const text = JSON.stringify({ release: release.trim(), ...report }, null, 2);
    await writeFile(join(target, REPORT_FILE), `${text}\n`);
  } finally {
    await rm(stateDir, { recursive: true, force: true });
  }
}

const { values, positionals } = parseArgs({
  options: { unconfirmed: { type: "boolean" } },
  allowPositionals: true,
});
const [checkout, name] = positionals;
if (checkout === undefined || name === undefined) {
  process.stderr.write("usage: make-fixture.ts CHECKOUT NAME [--unconfirmed]\n");
  process.exitCode = 2;
} else {
  await makeFixture(resolve(checkout), name, values.unconfirmed !== true);
}
