// Runs the command of one step.
import { spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";

/** How much of the end of a step's output is kept in memory. */
const MAX_OUTPUT_CHARACTERS = 400_000;
/** How long to wait for output after the exit. A process outside the group may hold the pipes open. */
const DRAIN_MS = 5000;

/** Runs the command $1, and writes the CPU time of all descendants that were waited for to $2. */
const TIMED = 'sh -c "$1"; status=$?; times >"$2"; exit $status';

/**
 * Linux shares the CPU between sessions first, so the session needs the nice value too. See "The
 * autogroup feature" in sched(7). The priority only saves time, so a failure does not matter.
 */
const LOWER_PRIORITY = "{ renice -n 19 -p $$; echo 19 >/proc/$$/autogroup; } >/dev/null 2>&1";

/** For each running step, the function that ends it and cleans up. */
const running = new Set();

/**
 * Runs a shell command in its own process group, and kills the group when the command ends.
 * Then runs `cleanup`, for processes that have left the group.
 * @param {string} command
 * @param {{ root: string, environment: Record<string, string>, cleanup?: string, timeoutMs: number, background: boolean, timesFile: string, onOutput: (text: string) => void }} options
 * @returns {Promise<{ exitedOk: boolean, output: string, cpuMs?: number }>}
 */
export function runStepProcess(command, options) {
  const { root, environment, cleanup, timeoutMs, background, timesFile, onOutput } = options;
  const script = background ? `${LOWER_PRIORITY}; ${TIMED}` : TIMED;
  const child = spawn("sh", ["-c", script, "sh", command, timesFile], {
    cwd: root,
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...environment, CI: "true", NO_COLOR: "1", PATH: searchPath(root) },
  });
  const end = () => {
    killGroup(child);
    if (cleanup) spawnSync("sh", ["-c", cleanup], { cwd: root, stdio: "ignore" });
  };
  running.add(end);
  let output = "";
  const collect = (text) => {
    onOutput(text);
    output = (output + text).slice(-MAX_OUTPUT_CHARACTERS);
  };
  child.stdout.setEncoding("utf8").on("data", collect);
  child.stderr.setEncoding("utf8").on("data", collect);
  child.on("error", (error) => collect(`FAILED to start: ${error.message}\n`));
  const timer = setTimeout(() => {
    collect(`\nFAILED: timed out after ${Math.round(timeoutMs / 1000)} s\n`);
    killGroup(child);
  }, timeoutMs);
  child.on("exit", () => {
    clearTimeout(timer);
    setTimeout(() => {
      child.stdout.destroy();
      child.stderr.destroy();
    }, DRAIN_MS).unref();
  });
  return new Promise((resolve) => {
    child.on("close", (code) => {
      clearTimeout(timer);
      end();
      running.delete(end);
      resolve({ exitedOk: code === 0, output, cpuMs: takeCpuMs(timesFile) });
    });
  });
}

/**
 * Runs a shell command with more arguments on this process's terminal.
 * @param {string} command
 * @param {readonly string[]} args
 * @param {string} root
 * @returns {number} the exit code
 */
export function runAttached(command, args, root) {
  const options = { cwd: root, stdio: "inherit", env: { ...process.env, PATH: searchPath(root) } };
  return spawnSync("sh", ["-c", `${command} "$@"`, "sh", ...args], options).status ?? 1;
}

/** Kills every step that is still running. */
export function killRunningSteps() {
  for (const end of running) end();
}

/** Reads and removes the output of `times`. Returns undefined if the shell was killed. */
function takeCpuMs(file) {
  if (!existsSync(file)) return undefined;
  const times = [...readFileSync(file, "utf8").matchAll(/(\d+)m([\d.]+)s/g)];
  rmSync(file);
  return times.reduce(
    (sum, [, minutes, seconds]) => sum + (minutes * 60 + Number(seconds)) * 1000,
    0,
  );
}

function searchPath(root) {
  return `${join(root, "node_modules", ".bin")}:${process.env.PATH}`;
}

function killGroup({ pid }) {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch (error) {
    if (error.code !== "ESRCH") throw error;
  }
}
