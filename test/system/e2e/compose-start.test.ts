import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { joinHost } from "@ringwall/bus";
import { parseJoinToken } from "@ringwall/keys";
import { eventually } from "@ringwall/testkit";
import { describe, expect, it, onTestFinished } from "vitest";
import { cleanEnvironment, MAIN, NODE } from "../../support/cli/command.ts";
import { HeldProxy, type Verdict } from "../../support/cli/held-proxy.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";

const HOSTS = ["web-1", "api-1", "api-2", "db-1", "bastion-1"];
const EXAMPLE = "Example of docker compose";
const OWN_RULES = "kind: Service\nname: postgres\nentries: [tcp/6432]\n";

/** Stands in for the image's entry point. LOSE_ANSWER makes a successful `apply` look timed out. */
const ENTRY_POINT = `#!/bin/sh
shift 2
"$TEST_NODE" "$TEST_CLI" "$@" || exit
if [ "$1" = apply ] && [ -n "\${LOSE_ANSWER:-}" ]; then exit 4; fi
`;

/** Starts a control plane with the example's hosts, and copies the example's scripts. */
async function startExample(judge: (subject: string) => Verdict = () => "pass") {
  const plane = await ControlPlane.start({ workloads: HOSTS });
  onTestFinished(() => plane.close());
  for (const [index, id] of HOSTS.entries()) {
    const labels = { app: "shop", role: id.replace(/-\d$/, "") };
    await plane.operator.report({ id, labels, addresses: [`10.30.0.${index + 1}`] });
  }
  const port = Number(new URL(plane.nats.url).port);
  const proxy = await HeldProxy.start(port, plane.nats.keysOf("nats"), judge);
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  const folder = join(plane.directory, "example");
  await cp(join(ROOT, "deploy/example"), folder, { recursive: true });
  await writeFile(join(folder, "node"), ENTRY_POINT, { mode: 0o755 });

  const run = async (args: readonly string[], variables: NodeJS.ProcessEnv = {}) => {
    const env = {
      ...cleanEnvironment(),
      ...variables,
      PATH: `${folder}:${process.env.PATH}`,
      TEST_NODE: NODE,
      TEST_CLI: MAIN,
      RINGWALL_CONTEXT: plane.nats.keysOf("admin"),
      RINGWALL_NATS_URL: proxy.url,
    };
    const child = spawn("sh", args, { cwd: folder, env, stdio: ["ignore", "pipe", "pipe"] });
    onTestFinished(() => void child.kill());
    let output = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => {
        output += chunk;
      });
    }
    const [code] = await once(child, "close");
    return { code, output };
  };
  const messages = async () => {
    const history: { commits: { message: string }[] } = JSON.parse(
      await plane.must(["history", "--json"]),
    );
    return history.commits.map(({ message }) => message);
  };
  return { plane, proxy, folder, run, messages };
}

/** Drops the first request for each of these verbs, which the CLI sees as a timeout. */
function dropFirst(...verbs: readonly string[]): (subject: string) => Verdict {
  const left = new Set(verbs.map((verb) => `rw.api.${verb}`));
  return (subject) => (left.delete(subject) ? "drop" : "pass");
}

describe("the start-up steps of Compose", { timeout: 300_000 }, () => {
  it("first-commit outlasts timeouts, and a later start keeps the user's changes", async () => {
    const { plane, run, messages } = await startExample(dropFirst("config.commits", "config.blob"));
    const first = await run(["first-commit.sh"]);
    expect(first.code, first.output).toBe(0);
    expect(first.output).toContain("waiting for the control plane to list the commits");
    expect(first.output).toContain("waiting for the control plane to commit the example");
    expect(first.output).not.toContain("error:");
    expect(await messages()).toEqual([EXAMPLE]);

    await plane.must(["apply", "-f", "-", "-m", "mine"], OWN_RULES);
    const second = await run(["first-commit.sh"]);
    expect(second).toEqual({ code: 0, output: expect.stringContaining("keeping the existing") });
    expect(await messages()).toEqual(["mine", EXAMPLE]);
  });

  it("first-commit commits once if the answer to its commit is lost", async () => {
    const { run, messages } = await startExample();
    const { code, output } = await run(["first-commit.sh"], { LOSE_ANSWER: "1" });
    expect(code, output).toBe(0);
    expect(await messages()).toEqual([EXAMPLE]);
  });

  it("first-commit yields to a commit that overtakes its own", async () => {
    const { plane, proxy, run, messages } = await startExample((subject) =>
      subject.endsWith(".config.commit") ? "hold" : "pass",
    );
    const running = run(["first-commit.sh"]);
    await eventually("the commit is held", () => proxy.isHolding, Boolean, 120_000);
    await plane.must(["apply", "-f", "-", "-m", "mine"], OWN_RULES);
    proxy.release();
    const { code, output } = await running;
    expect(code, output).toBe(0);
    expect(await messages()).toEqual(["mine"]);
  });

  it("first-commit fails on an invalid tree, and names the error", async () => {
    const { folder, run, messages } = await startExample();
    const file = join(folder, "rules.yaml");
    await writeFile(file, (await readFile(file, "utf8")).replace("[postgres]", "[missing]"));
    const { code, output } = await run(["first-commit.sh"]);
    expect(code, output).toBe(3);
    expect(output).toMatch(/rules\.yaml:\d+.*missing/);
    expect(await messages()).toEqual([]);
  });

  it("admit outlasts a timeout, and writes one join token", async () => {
    const { folder, run } = await startExample(dropFirst("token.create"));
    await mkdir(join(folder, "hosts/web-2"), { recursive: true, mode: 0o700 });
    const { code, output } = await run(["admit.sh", "hosts"]);
    expect(code, output).toBe(0);
    expect(output).toContain("waiting for the control plane to create a join token for web-2");
    const file = join(folder, "hosts/web-2/join");
    const lines = (await readFile(file, "utf8")).trim().split("\n");
    // The control plane's check for leaked secrets would find the token.
    await writeFile(file, "");
    expect(lines.map((line) => parseJoinToken(line).prefix)).toEqual(["rw"]);
  });

  it("admit lets a host join again whose first join was interrupted", async () => {
    const { plane, folder, run } = await startExample();
    const file = join(folder, "hosts/web-2/join");
    await mkdir(join(folder, "hosts/web-2"), { recursive: true, mode: 0o700 });
    for (const _start of [1, 2]) {
      expect(await run(["admit.sh", "hosts"])).toMatchObject({ code: 0 });
      const text = { ...parseJoinToken(await readFile(file, "utf8")), url: plane.nats.url };
      await writeFile(file, "");
      await expect(joinHost({ text, workloads: ["web-2"] })).resolves.toBeDefined();
    }
  });
});
