import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, cpSync, globSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { bundlePrograms } from "../../../scripts/release/bundles.ts";
import { ROOT } from "../../support/plane/paths.ts";

const SOURCES = join(ROOT, "packages/operator/cli/src/main.ts");
const LIST_MODULES = `data:text/javascript,
  import { writeSync } from "node:fs";
  import { registerHooks } from "node:module";
  registerHooks({ load: (url, context, next) => (writeSync(3, url + " "), next(url, context)) });`;

const scratch = mkdtempSync(join(tmpdir(), "cli-start-"));
const installed = join(scratch, "installed");
const BUNDLE = join(installed, "ringwall.mjs");

beforeAll(() => bundlePrograms(ROOT, installed, ["ringwall"]));
afterAll(() => rmSync(scratch, { recursive: true }));

const newFolder = () => mkdtempSync(join(scratch, "folder-"));

/** Runs the CLI successfully, and returns the files that it loaded. */
function loadedFiles(main: string, args: readonly string[]): string[] {
  const { status, output } = spawnSync(
    process.execPath,
    ["--import", LIST_MODULES, main, ...args],
    {
      env: { HOME: newFolder() },
      stdio: ["ignore", "ignore", "inherit", "pipe"],
    },
  );
  expect(status).toBe(0);
  const urls = String(output[3]).split(" ");
  return urls.filter((url) => url.startsWith("file:")).map((url) => fileURLToPath(url));
}

test.each(["--help", "serve --help"])("ringwall %s loads fewer than 40 modules", (line) => {
  const files = loadedFiles(SOURCES, line.split(" "));
  expect(files).toContain(SOURCES);
  expect(files.length, files.join("\n")).toBeLessThan(40);
});

test("ringwall status loads neither other commands nor their libraries", () => {
  const files = loadedFiles(SOURCES, ["status", "--help"]);
  expect(files).toContain(join(ROOT, "packages/operator/cli/src/commands/inspect/status.ts"));
  const unused =
    /commands\/change\/apply|\/(agent|declared|devenv|host-setup)\/src\/|\/(@opentelemetry|@peculiar|openid-client|ws)\//;
  expect(files.filter((file) => unused.test(file.slice(ROOT.length)))).toEqual([]);
});

test.each(["status", "get", "explain", "apply"])(
  "the bundled ringwall %s does not load undici",
  (name) => {
    const preload = `data:text/javascript,process.on("exit", () => console.error(process.moduleLoadList.join()))`;
    const { stderr } = spawnSync(process.execPath, ["--import", preload, BUNDLE, name, "--help"], {
      env: { HOME: newFolder() },
      encoding: "utf8",
    });
    expect(stderr).toContain("NativeModule net");
    expect(stderr).not.toContain("undici");
  },
);

test("the bundled ringwall --help loads less than 100 KiB", () => {
  const files = loadedFiles(BUNDLE, ["--help"]);
  expect(files.length).toBeGreaterThan(0);
  expect(files.reduce((sum, file) => sum + statSync(file).size, 0)).toBeLessThan(100 * 1024);
});

test("a running command still reports its error after an upgrade has removed its chunks", async () => {
  const folder = newFolder();
  cpSync(installed, folder, { recursive: true });
  const args = [
    join(folder, "ringwall.mjs"),
    "import",
    "kubernetes",
    "-f",
    "-",
    "--context",
    "./missing",
  ];
  const child = spawn(process.execPath, args, { cwd: scratch, env: { HOME: newFolder() } });
  const ended = Promise.all([text(child.stderr), once(child, "close")]);
  // More than a pipe holds, so the write completes only when the command is reading its input.
  await new Promise((resolve) => child.stdin.write(" ".repeat(2 ** 21), resolve));
  rmSync(folder, { recursive: true });
  child.stdin.end('{"kind": "List", "items": []}');
  const [stderr, [code]] = await ended;
  expect(stderr).toMatch(/^error: .*missing/);
  expect(code).toBe(2);
});

function expectQuietRun(home: string): void {
  const { status, stderr } = spawnSync(process.execPath, [BUNDLE, "--help"], {
    env: { HOME: home, TMPDIR: home },
    encoding: "utf8",
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
}

test("the bundled CLI keeps compiled code in the user's cache directory", () => {
  const home = newFolder();
  expectQuietRun(home);
  expect(globSync(".cache/ringwall/compiled/*/*", { cwd: home })).not.toEqual([]);
});

test("the bundled CLI runs without a cache if the home directory is shared or unusable", () => {
  const home = newFolder();
  chmodSync(home, 0o777);
  expectQuietRun(home);
  expect(readdirSync(home)).toEqual([]);
  expectQuietRun(BUNDLE);
});
