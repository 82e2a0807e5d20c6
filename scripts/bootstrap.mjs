// First step of `npm start` and `npm test`: sets up a fresh checkout, then runs the command. Plain
// JavaScript, so that a Node that is too old can say so.
import "./require-node.mjs";
import { spawn } from "node:child_process";
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { provideNatsServerIn } from "../packages/base/installation/src/tools/nats-server.mjs";
import { installDependencies } from "./dependencies.mjs";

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
 * Puts `ringwall` into node_modules/.bin, for tests and npx.
 * Making it a root dependency would also work, but every change to the CLI would then
 * invalidate the whole task cache.
 */
function linkCommand() {
  const command =
    '#!/bin/sh\nexec node "$(dirname "$0")/../../packages/operator/cli/src/main.ts" "$@"\n';
  mkdirSync(bin, { recursive: true });
  // Replace the file atomically, because another terminal may be starting the program.
  const fresh = join(bin, `ringwall.${process.pid}`);
  writeFileSync(fresh, command, { mode: 0o755 });
  renameSync(fresh, join(bin, "ringwall"));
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
  const arguments_ = COMMANDS[command];
  if (arguments_ === undefined)
    fail(`unknown command "${command}": one of ${Object.keys(COMMANDS).join(", ")}`);
  if (command !== "link") install();
  linkCommand();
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
  const child = spawn(process.execPath, arguments_(rest), {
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
  child.once("error", (error) => fail(`${process.execPath} can't be run: ${error.message}`));
  child.once("close", (code) => process.exit(code ?? 1));
}

await main(process.argv.slice(2));
