import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { createTestPerson, eventually, startNats, testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type CommandOutcome, cleanEnvironment, runCommand } from "../../support/cli/command.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { program } from "../../support/programs.ts";

const APPLY = ["apply", "-f", join(ROOT, "deploy/example/rules.yaml")];

let nats: Awaited<ReturnType<typeof startNats>>;
let controlPlane: ChildProcess;
let context: string;

const run = (...args: string[]): Promise<CommandOutcome> =>
  runCommand(["--context", context, ...args]);
const read = async (...args: string[]) => JSON.parse((await run("--json", ...args)).stdout);

beforeAll(async () => {
  nats = await startNats();
  context = await createTestPerson(nats.url, "ci", "admin");
  const main = program("control-plane");
  const args = [main, "--keys", await testKeys(), "--nats-url", nats.url];
  controlPlane = spawn(process.execPath, args, { stdio: "ignore", env: cleanEnvironment() });
  await eventually(
    "the first commit",
    () => run(...APPLY, "--author", "Zoë\nadmin\u202e"),
    ({ code }) => code === 0,
  );
});

afterAll(async () => {
  controlPlane?.kill("SIGTERM");
  await nats?.stop();
});

it("--author is stored next to the signer, without control characters", async () => {
  const stored = { author: "ci", claimedAuthor: "Zoë admin" };
  expect((await read("history")).commits).toMatchObject([stored]);
  expect((await read("trace", "1")).commit).toMatchObject(stored);
  expect((await run("show", "1")).stdout).toContain("author  ci (for Zoë admin)\n");
});

it("the audit log has both names", async () => {
  expect((await read("audit", "--who", "ci")).records).toContainEqual(
    expect.objectContaining({ who: "ci", claimedAuthor: "Zoë admin", outcome: "done" }),
  );
});

it("an author of more than 256 bytes is refused, and the refusal is audited", async () => {
  const refused = await run("accept-state", "--expect-commits", "1", "--author", "ü".repeat(129));
  expect(refused.stderr).toContain("the author has 258 bytes; the limit is 256");
  expect((await read("audit", "--verb", "config.accept")).records).toMatchObject([
    { who: "ci", claimedAuthor: `${"ü".repeat(62)}…`, outcome: "too_large" },
  ]);
});
