// First step of `npm start` and `npm test`: sets up a fresh checkout, then runs the command. Plain
// JavaScript that runs on Node 20, because nothing is installed yet.
import { spawn } from "node:child_process";
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { provideNatsServerIn } from "../packages/base/installation/src/tools/nats-server.mjs";
import { installDependencies } from "./dependencies.mjs";
import { provideNode } from "./node.mjs";

const OLDEST_NODE = 20;
const root = dirname(dirname(fileURLToPath(import.meta.url)));
const bin = join(root, "node_modules", ".bin");
const started = Date.now();

function say(text) {
  process.stderr.write(`[${((Date.now() - started) / 1000).toFixed(1)} s] ${text}\n`);
}

function fail(text) {
  process.stderr.write(`${text}\n`);
  process.exit(1);
}

function install() {
  try {
    installDependencies(root, say);
  } catch (error) {
    fail(error.message);
  }
}

/**
 * Puts `node` and `ringwall` into node_modules/.bin, for package.json scripts, tests and npx.
 * Making `ringwall` a root dependency would also work, but every change to the CLI would then
 * invalidate the whole task cache.
 */
function linkPrograms(node) {
  const command =
    '#!/bin/sh\nbin=$(dirname "$0")\nexec "$bin/node" "$bin/../../packages/operator/cli/src/main.ts" "$@"\n';
  mkdirSync(bin, { recursive: true });
  replace(join(bin, "node"), (file) => symlinkSync(node, file));
  replace(join(bin, "ringwall"), (file) => writeFileSync(file, command, { mode: 0o755 }));
}

/** Replaces a file atomically, because another terminal may be starting the program. */
function replace(file, write) {
  const fresh = `${file}.${process.pid}`;
  write(fresh);
  renameSync(fresh, file);
}

const COMMANDS = {
  link: () => [],
  setup: () => [],
  dev: (rest) => ["packages/operator/cli/src/main.ts", "dev", ...rest],
  ringwall: (rest) => [join(root, "packages/operator/cli/src/main.ts"), ...rest],
  // A path or another argument selects among all tests; without one, the quick tests run.
  test: (rest) => [
    "node_modules/vitest/vitest.mjs",
    "run",
    ...(rest.length > 0 ? rest : ["--project", "quick*"]),
  ],
};

async function main([command = "setup", ...rest]) {
  const major = Number(process.versions.node.split(".")[0]);
  if (major < OLDEST_NODE) {
    fail(
      `Node ${process.versions.node} is too old: install Node ${OLDEST_NODE} or newer, then start again.`,
    );
  }
  const arguments_ = COMMANDS[command];
  if (arguments_ === undefined)
    fail(`unknown command "${command}": one of ${Object.keys(COMMANDS).join(", ")}`);
  const node = await provideNode(root, say).catch((error) => fail(error.message));
  if (command !== "link") install();
  linkPrograms(node);
  if (command === "link") return;
  // Of the CLI's commands, only `dev` and `server` need a server, and they fetch it themselves.
  const natsServer =
    command === "ringwall"
      ? undefined
      : await provideNatsServerIn(join(root, ".tools"), process.env, say).catch((error) =>
          fail(error.message),
        );
  if (Date.now() - started > 3000) say("ready");
  if (command === "setup") return;
  const child = spawn(node, arguments_(rest), {
    cwd: command === "ringwall" ? process.cwd() : root,
    stdio: "inherit",
    env: {
      ...process.env,
      ...(natsServer && { RINGWALL_NATS_SERVER: natsServer.path }),
      PATH: `${bin}:${process.env.PATH}`,
    },
  });
  // The child receives Ctrl-C directly. Wait for it, so that the prompt returns only after it
  // exits.
  process.on("SIGINT", () => {});
  for (const signal of ["SIGTERM", "SIGHUP"]) process.on(signal, () => child.kill(signal));
  child.once("error", (error) => fail(`${node} can't be run: ${error.message}`));
  child.once("close", (code) => process.exit(code ?? 1));
}

await main(process.argv.slice(2));
