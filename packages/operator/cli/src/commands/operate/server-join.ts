/** `server init --join`: starts a single server, and makes its machine the first host. Every step can be repeated. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { messageOf, OperatorError } from "@ringwall/basics";
import {
  findWorkload,
  listStatus,
  listWorkloads,
  type Operator,
  readFleet,
} from "@ringwall/client";
import { findContainerProcesses } from "@ringwall/container-follower";
import { NetworkReader, NO_NETWORK } from "@ringwall/host-network";
import {
  AGENT_SETTINGS,
  containerChecks,
  readForwardChecks,
  readPackagedSettings,
  writePackagedSettings,
} from "@ringwall/host-setup";
import {
  AGENT_STATE_DIRECTORY,
  AGENT_UNIT,
  defaultHostId,
  prepareStateDirectory,
  readUnitProperties,
  systemctl,
} from "@ringwall/host-setup/agent-unit";
import { credentialsFile, keysIn } from "@ringwall/keys";
import type { SingleServer } from "@ringwall/server-setup";
import { AgentState, isWorkloadId } from "@ringwall/wire";
import { connectOperator } from "../../connection/bus-operator.ts";
import { createStartUpRetry, type StartUpRetry } from "../../connection/start-up-retry.ts";
import { localGlobals } from "../../globals.ts";
import type { Session } from "../../session.ts";
import { joinFleet } from "./join-fleet.ts";

const LABELS = { role: "server" };
const FOLLOWER_UNIT = "ringwall-containers";
const AGENT_KEYS = join(AGENT_STATE_DIRECTORY, "keys");
/** What the package's agent.env has. */
const UNSET_ID = "change-me";
const STEP_TIMEOUT_MS = 90_000;

/** This machine, once it has joined. */
export interface OwnHost {
  readonly id: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly mode: string;
  /** The container engines that it follows. */
  readonly engines: readonly string[];
}

/**
 * Returns the id that this machine will join with. Throws OperatorError if it cannot join the
 * server in `directory`, which need not exist yet. Changes nothing.
 */
export function checkJoinable(directory: string): string {
  const settings = process.getuid?.() === 0 ? readPackagedSettings() : undefined;
  if (settings === undefined || readUnitProperties(AGENT_UNIT) === undefined) {
    throw new OperatorError("usage", "--join needs root, systemd and the agent's package", {
      hint: "see docs/setup/install.md#packages; `ringwall dev` needs none of them",
    });
  }
  const admin = join(directory, "keys", "admin");
  const isOwn = () =>
    existsSync(admin) && keysIn(admin)().authority === keysIn(AGENT_KEYS, "agents")().authority;
  if (hasJoined() ? !isOwn() : settings.RINGWALL_JOIN) {
    throw new OperatorError("refused", "this host's agent is set up for another control plane", {
      hint: "leave out --join, or remove that agent first: see docs/setup/hosts.md#remove-the-agent",
    });
  }
  const { RINGWALL_WORKLOAD: named = "" } = settings;
  const id = named === "" || named === UNSET_ID ? defaultHostId() : named;
  if (isWorkloadId(id)) return id;
  throw new OperatorError(
    "usage",
    `"${id}" is not a valid workload id: use 1 to 64 of [a-z0-9_-]`,
    {
      hint: `set RINGWALL_WORKLOAD in ${AGENT_SETTINGS}`,
    },
  );
}

function hasJoined(): boolean {
  return existsSync(credentialsFile(AGENT_KEYS, "agents"));
}

/** Returns once the agent is connected, and the containers are listed. Throws OperatorError. */
export async function joinOwnHost(
  session: Session,
  server: SingleServer,
  id: string,
): Promise<OwnHost> {
  const { out, interrupted: signal } = session;
  const { directory, url, prefix } = server;
  const retry = createStartUpRetry({
    signal,
    report: (text) => out.note(text),
    timeoutMs: STEP_TIMEOUT_MS,
  });
  const units = readdirSync(directory).filter((name) => name.endsWith(".service"));
  if (units.length === 0)
    throw new OperatorError("usage", `--join needs systemd units, and ${directory} has none`);
  start(...units.map((name) => join(directory, name)));

  const admin = join(directory, "keys", "admin");
  const globals = { ...localGlobals(session.globals, admin), prefix, retry: false };
  await using operator = await retry("NATS", () => connectOperator(globals, out, signal));
  if (!hasJoined()) await retry("the control plane", () => refuseTakenId(operator, id));
  await prepareStateDirectory(AGENT_STATE_DIRECTORY);
  const place = { url, prefix, authority: keysIn(admin)().authority };
  await joinFleet(operator, place, AGENT_KEYS, { ids: [id], labels: LABELS }, retry, signal);
  await writePackagedSettings({
    RINGWALL_WORKLOAD: id,
    ...(prefix !== "rw" && { RINGWALL_PREFIX: prefix }),
  });
  start(AGENT_UNIT);
  await retry("the agent", () => requireConnected(operator, id));

  const engines = await followEngines(retry);
  const { labels, mode } = findWorkload(
    await retry("the control plane", () => readFleet(operator)),
    id,
  );
  return { id, labels, mode, engines };
}

function start(...units: readonly string[]): void {
  try {
    systemctl("enable", "--now", ...units);
  } catch (error) {
    throw new OperatorError("refused", messageOf(error));
  }
}

/** A token that names a workload would take it over from the host that has it. */
async function refuseTakenId(operator: Operator, id: string): Promise<void> {
  const { workloads } = await listWorkloads(operator);
  if (!workloads.some((each) => each.id === id && each.keys.length > 0)) return;
  throw new OperatorError("refused", `another agent has joined as ${id}`, {
    hint: `set another RINGWALL_WORKLOAD in ${AGENT_SETTINGS}; if that agent is gone, run \`ringwall workload deregister ${id}\``,
  });
}

async function requireConnected(operator: Operator, id: string): Promise<void> {
  const [status] = await listStatus(operator, [id]);
  if (status !== undefined && status.session > 0n && status.state !== AgentState.OFFLINE) return;
  throw new OperatorError(
    "transport",
    `the agent has not connected; see \`journalctl -u ${AGENT_UNIT}\``,
  );
}

/** Starts the follower if an engine runs, unless its kernel module would cut containers from each other. */
async function followEngines(retry: StartUpRetry): Promise<readonly string[]> {
  const { engines } = findContainerProcesses();
  if (engines.length === 0) return [];
  const checks = await readForwardChecks(
    await new NetworkReader().inspect().catch(() => NO_NETWORK),
  );
  const cuts = checks.filter(({ verdict }) => verdict !== "ok");
  if (cuts.length > 0) {
    throw new OperatorError(
      "refused",
      "this host has joined, but its containers are not followed",
      {
        lines: cuts.flatMap(({ found, todo }) => [found, todo]),
      },
    );
  }
  start(FOLLOWER_UNIT);
  await retry("the list of containers", async () => {
    const fault = containerChecks({}, engines).find(({ verdict }) => verdict !== "ok");
    if (fault !== undefined) throw new OperatorError("transport", `${fault.found}; ${fault.todo}`);
  });
  return engines;
}
