import { type ChildProcess, spawn } from "node:child_process";
import { readdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { cleanEnvironment, MAIN, runCommand } from "../../support/cli/command.ts";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { kernelSuite } from "./kernel-suite.ts";

interface Matrix {
  readonly event: string;
  readonly context?: string;
  readonly tried: number;
  readonly passed: number;
  readonly modes: Readonly<Record<string, string>>;
  readonly mismatches: readonly unknown[];
}

const DEADLINE_MS = 240_000;

kernelSuite("ringwall demo --kernel", () => {
  let child: ChildProcess;
  let ended: Promise<number | null>;
  let errors = "";
  let before: readonly string[];
  const events: Matrix[] = [];

  beforeAll(async () => {
    before = await traces();
    child = spawn(process.execPath, [MAIN, "--json", "demo", "--kernel"], {
      cwd: ROOT,
      env: cleanEnvironment(),
      stdio: ["ignore", "pipe", "pipe"],
    });
    ended = new Promise((resolve) => child.once("close", resolve));
    if (child.stdout !== null) {
      createInterface({ input: child.stdout }).on("line", (line) => events.push(JSON.parse(line)));
    }
    child.stderr?.setEncoding("utf8").on("data", (part: string) => {
      errors += part;
    });
  });

  afterAll(() => {
    child.kill("SIGKILL");
  });

  const shows = (what: string, holds: (matrix: Matrix) => boolean) =>
    eventually(
      what,
      () => {
        if (child.exitCode !== null) throw new Error(`it ended: ${errors}`);
        return events.filter(({ event }) => event === "matrix").at(-1);
      },
      (matrix) => matrix !== undefined && holds(matrix),
      DEADLINE_MS,
    );

  it("shows that real packets match the declared policy", { timeout: DEADLINE_MS }, async () => {
    const matrix = await shows("a whole look", () => true);
    expect(matrix?.mismatches).toEqual([]);
    expect(matrix?.tried).toBeGreaterThan(1000);
    expect(new Set(Object.values(matrix?.modes ?? {}))).toEqual(
      new Set(["visibility", "simulation", "enforced"]),
    );
  });

  it("learns names only from the lab, and leaves no workload DEGRADED", {
    timeout: DEADLINE_MS,
  }, async () => {
    const context = events.find(({ event }) => event === "started")?.context ?? "";
    const list = () =>
      runIn(`rwlab${child.pid}-payments-1`, ["nft", "list", "table", "inet", "ringwall_dns"]);
    expect(
      await eventually("the DNS table", () => list().catch(() => ""), Boolean, DEADLINE_MS),
    ).toContain("10.255.255.254");
    await eventually(
      "every workload is SYNCED",
      () => runCommand(["--context", context, "get", "workloads"]),
      ({ stdout }) => stdout.includes("SYNCED") && !stdout.includes("DEGRADED"),
      DEADLINE_MS,
    );
  });

  it("records real flows for `flows` and `suggest`", { timeout: DEADLINE_MS }, async () => {
    const context = events.find(({ event }) => event === "started")?.context ?? "";
    await eventually(
      "a host has told that it answered",
      async () => {
        const { stdout } = await runCommand(["--context", context, "--json", "flows", "role=web"]);
        return JSON.parse(stdout).flows as readonly Readonly<Record<string, unknown>>[];
      },
      (rows) =>
        rows.some(
          ({ to, target, answer }) =>
            to === "web-1" && target === "443/tcp" && answer === "ANSWERED",
        ),
      DEADLINE_MS,
    );
    const suggested = await runCommand(["--context", context, "suggest", "role=web"]);
    expect(suggested.stdout).toContain("kind: Ruleset\nname: seen-");
  });

  it("reflects a mode change in real packets", { timeout: DEADLINE_MS }, async () => {
    const passed = events.filter(({ event }) => event === "matrix").at(-1)?.passed ?? 0;
    const context = events.find(({ event }) => event === "started")?.context ?? "";
    const change = await runCommand([
      "--context",
      context,
      "mode",
      "role=web,env=prod",
      "enforced",
      "--expect",
      "2",
      "--override",
      "demo",
    ]);
    expect(change.stderr.replace(/^waiting .*\n/gm, "")).toBe("");
    expect(change.code).toBe(0);
    const matrix = await shows("fewer connections pass", (each) => each.passed < passed);
    expect(matrix?.modes["web-1"]).toBe("enforced");
    expect(matrix?.mismatches).toEqual([]);
  });

  it("leaves nothing behind after Ctrl-C", { timeout: DEADLINE_MS }, async () => {
    expect((await traces(child)).join()).toContain("rwlab");
    child.kill("SIGINT");
    expect(await ended).toBe(0);
    expect(await traces(child)).toEqual(before);
  });
});

/** Lists the network namespaces and directories that the demo creates. */
async function traces(child?: ChildProcess): Promise<readonly string[]> {
  const netns = await readdir("/var/run/netns").catch(() => []);
  const directories = await readdir(tmpdir());
  return [
    ...netns.filter((name) => name.startsWith(`rwlab${child?.pid}-`)),
    ...directories.filter((name) => name.startsWith("ringwall-demo-")),
  ].sort();
}
