// Follows the READMEs of examples/agent and examples/client against `npm start`. Both programs run
// outside the checkout, with the packed libraries.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, it } from "vitest";
import { commandBlocks } from "../../../support/docs/commands.ts";
import { ScratchCheckout } from "../../../system/operations/scratch-checkout.ts";
import { RELEASE } from "../release.ts";
import { User } from "./user.ts";

const DEADLINE_MS = 120_000;
const CLIENT = "node ../my-client/client.js ../my-client/keys";
/** The real npx would leave an entry for each scratch checkout in the developer's npm cache. */
const NPX = '#!/bin/sh\nprogram=$1\nshift\nexec "node_modules/.bin/$program" "$@"\n';

/** The example agent's process. */
interface RunningAgent extends AsyncDisposable {
  /** Waits until the output since the last match has this pattern. */
  prints(pattern: RegExp): Promise<void>;
}

const folder = mkdtempSync(join(tmpdir(), "ringwall-examples-"));
let checkout: ScratchCheckout;
let user: User;
let policyFile: string;

beforeAll(async () => {
  checkout = await ScratchCheckout.start();
  mkdirSync(join(checkout.root, "dist"));
  symlinkSync(RELEASE, join(checkout.root, "dist", "release"));
  writeFileSync(join(folder, "npx"), NPX, { mode: 0o755 });
  user = new User(checkout.root, folder, [folder]);
  Object.assign(user.environment, { npm_config_prefer_offline: "true", npm_config_audit: "false" });
  policyFile = join(checkout.root, "../my-agent/policy.json");
});
afterAll(() => checkout?.[Symbol.asyncDispose]());

const peers = (): string[] =>
  JSON.parse(readFileSync(policyFile, "utf8")).inboundRules[0].peerCidrs;
const shows = async (row: RegExp): Promise<void> => {
  const read = () => user.run(commands("agent-status"));
  await eventually(`the workload shows ${row}`, read, (text) => row.test(text), DEADLINE_MS);
};

it("both examples install and get their credentials", () => {
  user.run(commands("agent-install"));
  user.run(commands("client-install"));
});

describe("while the example agent runs", () => {
  let agent: RunningAgent;
  beforeAll(() => {
    agent = startAgent(user);
  });
  afterAll(() => agent?.[Symbol.asyncDispose]());

  it("the agent acknowledges a snapshot, and is not enforcing", async () => {
    await agent.prints(/^snapshot for version \d+ APPLIED$/m);
    await shows(/^example-1 .* 192\.0\.2\.10 .* SYNCED +not enforcing/m);
  });

  it("the client lists workloads, commits and lists commits", () => {
    const printed = user.run(commands("client-run"));
    assert.match(printed, /^db-1 .*^example-1 192\.0\.2\.10$.*^web-2 /ms);
    assert.match(printed, /^stored commit 2\n2 my-client: Allow SSH from 198\.51\.100\.0\/24\n1 /m);
  });

  it("the agent applies deltas, and the status shows it", async () => {
    await agent.prints(/^delta for version \d+ APPLIED: upsert rule /m);
    user.run(`${CLIENT} allow 198.51.100.0/24 203.0.113.0/24`);
    await agent.prints(/^delta for version \d+ APPLIED: add peers \S+ \+203\.0\.113\.0\/24$/m);
    assert.deepEqual(peers(), ["198.51.100.0/24", "203.0.113.0/24"]);
    const isConverged = (text: string) => /commit 3 .*^agents +19 SYNCED$/ms.test(text);
    const status = () => user.run("npx ringwall status");
    await eventually("every agent has commit 3", status, isConverged, DEADLINE_MS);
  });

  it("the agent recovers from a wrong base", async () => {
    rmSync(policyFile);
    user.run(`${CLIENT} allow 203.0.113.0/24`);
    await agent.prints(
      /^delta for version (\d+) OUT_OF_STEP: delta starts at .*^snapshot for version \1 APPLIED$/ms,
    );
    assert.deepEqual(peers(), ["203.0.113.0/24"]);
    await shows(/^example-1 .* SYNCED/m);
  });

  it("the agent refuses to enforce, and recovers", async () => {
    const before = readFileSync(policyFile, "utf8");
    user.run(commands("agent-refuse"));
    await agent.prints(/^delta for version (\d+) REFUSED.*^snapshot for version \1 REFUSED/ms);
    await shows(/^example-1 .* DEGRADED .*this example agent cannot enforce/m);
    assert.equal(readFileSync(policyFile, "utf8"), before);
    user.run(commands("agent-recover"));
    await shows(/^example-1 .* visibility .* SYNCED/m);
  });

  it("the client reports a rejected commit", () => {
    assert.throws(() => user.run(`${CLIENT} allow nonsense`), {
      status: 1,
      stderr: /"nonsense" is not a CIDR prefix/,
    });
  });
});

/** Returns the block that a README marks with `example=NAME`, as a script that stops at an error. */
function commands(name: string): string {
  const block = commandBlocks().find((each) => each.name === `example=${name}`);
  assert.ok(block, `no README has the block example=${name}`);
  return `set -e\n${block.text}`;
}

function startAgent({ folder: cwd, environment: env }: User): RunningAgent {
  // Its own process group, so that stopping it also reaches the shell's child.
  const child = spawn("sh", ["-c", commands("agent-run")], { cwd, env, detached: true });
  const closed = once(child, "close");
  let unread = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      unread += text;
    });
  }
  return {
    async prints(pattern) {
      const isSettled = () => child.exitCode !== null || pattern.test(unread);
      await eventually("the agent prints", isSettled, Boolean, DEADLINE_MS).catch(() => false);
      const match = pattern.exec(unread);
      assert.ok(match, `the agent did not print ${pattern}:\n${unread}`);
      unread = unread.slice(match.index + match[0].length);
    },
    async [Symbol.asyncDispose]() {
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, "SIGTERM");
      await closed;
    },
  };
}
