import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, it } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const CLI = "packages/operator/cli/src/main.ts";

/** Stands in for a bug: reading the NATS URL throws an error with causes. */
const FAULT = `
  process.env = new Proxy(process.env, {
    get(variables, name) {
      if (name !== "RINGWALL_NATS_URL") return variables[name];
      const members = [new Error("nats://admin:hunter2@a refused"), new TypeError("b\\u001b[2J hung")];
      throw new Error("lookup failed", { cause: new AggregateError(members, "no server") });
    },
  });`;

const CAUSES = [
  "AggregateError: no server",
  "nats://[redacted]@a refused",
  "TypeError: b\ufffd[2J hung",
];

function run(main: string, ...argv: readonly string[]) {
  const fault = `--import=data:text/javascript,${encodeURIComponent(FAULT)}`;
  // Without the fault, the invalid URL still keeps the program from connecting.
  const env = { HOME: "/nonexistent", RINGWALL_NATS_URL: "not a URL" };
  return spawnSync(process.execPath, [fault, main, ...argv], { cwd: ROOT, env, encoding: "utf8" });
}

describe.each([
  { name: "the CLI", prefix: "error", main: CLI, argv: ["status"] },
  { name: "a service", prefix: "renderer", main: "services/renderer/src/main.ts", argv: [] },
  {
    name: "the agent",
    prefix: "agent",
    main: "services/agent/src/main.ts",
    argv: ["--backend", "file"],
  },
])("$name", ({ prefix, main, argv }) => {
  it("prints an unexpected error once, with its causes and its stack", () => {
    const { status, stderr } = run(main, ...argv);
    const lines = stderr.trimEnd().split("\n");
    const frames = lines.splice(1 + CAUSES.length);
    expect(lines).toEqual([
      `${prefix}: lookup failed`,
      ...CAUSES.map((cause) => `  caused by: ${cause}`),
    ]);
    expect(frames.length).toBeGreaterThan(0);
    expect(frames.filter((frame) => !frame.startsWith("    at "))).toEqual([]);
    expect(status).toBe(1);
  });
});

it("the CLI lists the causes of an unexpected error with --json", () => {
  expect(JSON.parse(run(CLI, "status", "--json").stdout)).toEqual({
    error: { code: "internal", exitCode: 1, message: "lookup failed", causes: CAUSES },
  });
});
