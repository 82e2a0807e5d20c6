/** Checks that the packaged agent and follower run, and that the agent can read the files in its settings. */
import { type SpawnSyncReturns, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { count, messageOf } from "@ringwall/basics";
import { AGENT_SETTINGS, readPackagedSettings, type Variables } from "../agent-settings.ts";
import {
  AGENT_STATE_DIRECTORY,
  AGENT_UNIT,
  readUnitProperties,
  type UnitProperties,
} from "../agent-unit.ts";
import { type Check, fail, listed, ok, warn } from "./check.ts";

const FOLLOWER_UNIT = "ringwall-containers";
const AGENT = "agent";
const FILES = "agent's files";

/** A unit that systemd has restarted repeatedly must run this long to count as recovered. */
const RECOVERY_S = 60;
/** A restart by systemd causes a warning for this long. */
const RECENT_S = 3600;

const PROBE_TIMEOUT_MS = 30_000;
/** The unit's properties that decide which files it can read. An administrator may have changed them. */
const SANDBOX = [
  "DynamicUser",
  "User",
  "Group",
  "SupplementaryGroups",
  "ProtectHome",
  "PrivateTmp",
  "BindPaths",
  "BindReadOnlyPaths",
  "InaccessiblePaths",
];

const PATH_VARIABLE = /^RINGWALL_(ANNOTATIONS|GUESTS|ESTATE|KEYS|NATS_(CREDS|CA|CERT|KEY))$/;
const LIST_OR_PATH_VARIABLE = /^RINGWALL_(ALWAYS_(ACCEPT|SEND)|FALLBACK_PORTS)$/;

/** Returns no check on a machine that does not use their units. */
export function agentUnitChecks(): Check[] {
  try {
    const [agent, follower] = [AGENT_UNIT, FOLLOWER_UNIT].map(readUnitProperties);
    return [
      ...(agent ? checkAgent(agent) : []),
      ...(follower && isInUse(follower) ? [checkUnitRuns("follower", follower)] : []),
    ];
  } catch (error) {
    return [warn(AGENT, messageOf(error), "run doctor as root")];
  }
}

function checkAgent(unit: UnitProperties): Check[] {
  const hasJoined = existsSync(join(AGENT_STATE_DIRECTORY, "keys/agents.creds"));
  const isUsed = hasJoined || isInUse(unit);
  const state = isUsed ? [checkUnitRuns(AGENT, unit)] : [];
  const settings = readPackagedSettings();
  if (settings !== undefined)
    return [...state, ...checkFiles(unit, namedFiles(settings, hasJoined))];
  if (!isUsed) return [];
  return [...state, warn(FILES, `${AGENT_SETTINGS} can't be read`, "run doctor as root")];
}

function isInUse(unit: UnitProperties): boolean {
  return isEnabled(unit) || unit.ActiveState !== "inactive";
}

function isEnabled({ UnitFileState = "" }: UnitProperties): boolean {
  return UnitFileState.startsWith("enabled");
}

/** Checks that a service runs, and keeps running. `nowUs` is the time of the monotonic clock. */
export function checkUnitRuns(
  subject: string,
  unit: UnitProperties,
  nowUs: number = Number(process.hrtime.bigint() / 1000n),
): Check {
  const name = unit.Id?.replace(/\.service$/, "");
  const readLog = `read \`journalctl -u ${name}\``;
  const restarts = Number(unit.NRestarts ?? 0);
  const isStartingAgain = unit.ActiveState === "activating" && restarts > 1;
  if (unit.SubState === "auto-restart" || isStartingAgain)
    return fail(subject, `${name} keeps restarting`, readLog);
  const enable = `systemctl enable --now ${name}`;
  if (unit.ActiveState !== "active") {
    return isEnabled(unit) || unit.ActiveState === "failed"
      ? fail(subject, `${name} is not running`, `${readLog}, and start the unit`)
      : warn(subject, `${name} is ${unit.UnitFileState}, and not running`, enable);
  }
  // A process that fails soon after each start is "active" for much of the time.
  const seconds = Math.round((nowUs - Number(unit.ExecMainStartTimestampMonotonic)) / 1e6);
  const history = `${count(restarts, "restart")}, the last ${seconds} s ago`;
  if (restarts > 1 && seconds < RECOVERY_S) {
    const todo = `${readLog}; this check passes once it has run for ${RECOVERY_S} s`;
    return fail(subject, `${name} keeps restarting: ${history}`, todo);
  }
  if (restarts > 0 && seconds < RECENT_S)
    return warn(subject, `${name} runs after ${history}`, readLog);
  return isEnabled(unit)
    ? ok(subject, `${name} is running`)
    : warn(subject, `${name} runs, but will not start at boot`, enable);
}

/** Returns the files that the agent reads with these settings. Its working directory is the root. */
export function namedFiles(settings: Variables, hasJoined: boolean): string[] {
  const isFile = (name: string, value: string): boolean => {
    if (name === "RINGWALL_JOIN") return !hasJoined && value.startsWith("/");
    if (LIST_OR_PATH_VARIABLE.test(name)) return /^[./]/.test(value);
    return PATH_VARIABLE.test(name) && value !== "";
  };
  return Object.entries(settings).flatMap(([name, value = ""]) =>
    isFile(name, value) ? [resolve("/", value)] : [],
  );
}

function checkFiles(unit: UnitProperties, files: readonly string[]): Check[] {
  if (files.length === 0) return [];
  const problems = files.flatMap((file) => findProblem(unit, file) ?? []);
  return problems.length > 0 ? problems : [ok(FILES, `it can read ${listed(files)}`)];
}

function findProblem(unit: UnitProperties, file: string): Check | undefined {
  if (!existsSync(file))
    return fail(FILES, `${file} does not exist`, `create it, or correct ${AGENT_SETTINGS}`);
  // The unit gives these files to the agent at each start.
  if (file.startsWith(`${AGENT_STATE_DIRECTORY}/`)) return undefined;
  if (tryReading(unit, file).status === 0) return undefined;
  // systemd-run has one exit code for all failures, so see whether it can start a probe at all.
  const { status, stderr, error } = tryReading(unit, "/");
  if (status !== 0) {
    const reason = error?.message ?? stderr.trim();
    return warn(FILES, `${file} was not checked: ${reason}`, "run doctor as root");
  }
  const todo = "put it into /etc/ringwall, readable by all users";
  return fail(FILES, `the agent can't read ${file}`, todo);
}

/** Tests a file in a transient unit with the agent's sandbox, which works while the agent is down. */
function tryReading(unit: UnitProperties, file: string): SpawnSyncReturns<string> {
  const sandbox = SANDBOX.flatMap((name) => (unit[name] ? ["-p", `${name}=${unit[name]}`] : []));
  // systemd-run waits for a oneshot service even without D-Bus, which --wait needs.
  const options = ["--quiet", "--collect", "--service-type=oneshot", `--setenv=FILE=${file}`];
  return spawnSync("systemd-run", [...options, ...sandbox, "/bin/sh", "-c", 'test -r "$FILE"'], {
    encoding: "utf8",
    timeout: PROBE_TIMEOUT_MS,
  });
}
