import { setTimeout as delay } from "node:timers/promises";
import {
  countConnections,
  readDrainAnswer,
  readDrainState,
  readServedServices,
  requestDrain,
} from "@ringwall/agent";
import { OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import { prepareStateDirectory } from "@ringwall/host-setup/agent-unit";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import { waitOption } from "../../shared/options.ts";
import { DEFAULT_WAIT_SECONDS } from "../../shared/wait-converged.ts";
import { fileError, stateDirOption } from "./local.ts";

const POLL_INTERVAL_MS = 50;
/** How long an agent that has just been started gets to list its services. */
const AGENT_START_MS = 5000;

interface DrainOptions {
  readonly stateDir: string;
  readonly undo?: boolean;
  readonly wait?: true | number;
}

/** `ringwall agent drain`. */
export function agentDrainCommand(context: CommandContext): Command {
  const wait = waitOption();
  wait.description =
    "wait until every connected caller has the change, or exit with 7; then give open " +
    "connections the rest of the time (default: 30)";
  return new Command("drain")
    .summary("take this host, or one of its services, out of all routes")
    .description(
      "Makes routes send no new connections to this host, or to one of its services. Its rules and " +
        "open TCP connections stay. A drain lasts, also through a reboot, until you run the command " +
        "with --undo. Without a service, --undo ends all drains.",
    )
    .argument("[service]", "drain only this service, as namespace/name")
    .option("--undo", "return to the routes, as soon as the health check passes")
    .addOption(wait)
    .addOption(stateDirOption())
    .action((service: string | undefined, options: DrainOptions, invoked: Command) =>
      withSession(context, invoked, (session) => drain(session, service, options)),
    );
}

async function drain(
  session: Session,
  service: string | undefined,
  { stateDir, undo, wait }: DrainOptions,
): Promise<void> {
  const draining = undo !== true;
  const subject = service === undefined ? "this host" : `${service} on this host`;
  const print = (fields: { confirmed: boolean; connections?: number }, ...lines: string[]) =>
    session.out.result({ draining, ...(service && { service }), ...fields }, () => lines);
  await prepareStateDirectory(stateDir);
  const isServed =
    service === undefined || (await checkService(session, stateDir, service, draining));
  const request = await requestDrain(stateDir, draining, service).catch((error: unknown) => {
    throw fileError(`${stateDir} can't be written`, error);
  });
  if (!isServed) return print({ confirmed: false }, "no longer drained, and no longer served");
  if (wait === undefined) {
    const undoing =
      service === undefined ? "--undo` brings this host" : `${service} --undo\` brings it`;
    const line = draining
      ? `draining; \`ringwall agent drain ${undoing} back`
      : "returning to the routes";
    return print({ confirmed: false }, line);
  }
  const poll = pollFor(session, (wait === true ? DEFAULT_WAIT_SECONDS : wait) * 1000);
  const ports = await poll(() => readDrainAnswer(stateDir, request), Array.isArray);
  if (ports === undefined) throw unconfirmedError(subject, draining, session.interrupted.aborted);
  const now = await readDrainState(stateDir);
  if ((now.isDraining || now.services.some((each) => each === service)) !== draining) {
    const change = draining ? `ended the drain of ${subject}` : `drained ${subject} again`;
    throw new OperatorError("not-converged", `another command has ${change}`);
  }
  if (!draining) return print({ confirmed: true }, "back in the routes of all callers");
  const connections = await poll(
    () => countConnections(ports),
    (open) => open === 0,
  );
  print(
    { confirmed: true, connections },
    `drained: no connected caller routes to ${subject}`,
    ...(connections === 0 ? [] : [`${count(connections, "connection")} still open`]),
  );
}

/**
 * Throws unless the agent can start or end the drain of one service. Returns false for a service that is
 * drained but no longer served, whose drain may still be ended.
 */
async function checkService(
  session: Session,
  stateDir: string,
  service: string,
  isDraining: boolean,
): Promise<boolean> {
  const poll = pollFor(session, AGENT_START_MS);
  const served = await poll(() => readServedServices(stateDir), Array.isArray).catch((error) => {
    throw fileError(`${stateDir} can't be read`, error);
  });
  if (served === undefined) {
    throw new OperatorError("refused", "this host's agent lists no services; nothing was changed", {
      hint: "set RINGWALL_SERVICES and start the agent, or drain the whole host",
    });
  }
  const state = await readDrainState(stateDir);
  if (!served.includes(service)) {
    if (!isDraining && state.services.includes(service)) return false;
    throw new OperatorError("refused", `this host does not serve ${service}`, {
      hint: `it serves ${served.join(", ")}`,
    });
  }
  if (!isDraining && state.isDraining) {
    throw new OperatorError("refused", `the whole host is drained, not only ${service}`, {
      hint: "`ringwall agent drain --undo` brings all its services back",
    });
  }
  return true;
}

/** Returns a function that reads until it is done. All its calls together get `limitMs`. */
function pollFor({ interrupted }: Session, limitMs: number) {
  const deadlineMs = performance.now() + limitMs;
  return async <Value>(read: () => Promise<Value>, isDone: (value: Value) => boolean) => {
    for (;;) {
      const value = await read();
      if (isDone(value) || interrupted.aborted || performance.now() >= deadlineMs) return value;
      await delay(POLL_INTERVAL_MS);
    }
  };
}

function unconfirmedError(
  subject: string,
  isDraining: boolean,
  isInterrupted: boolean,
): OperatorError {
  const what = isDraining
    ? `${subject} is marked as draining, but callers may still route to it`
    : `${subject} has stopped draining, but callers may not route to it yet`;
  const check = isDraining
    ? ""
    : "each service must be allowed, have valid annotations and pass its check; ";
  return new OperatorError(isInterrupted ? "interrupted" : "not-converged", what, {
    hint: `${check}the agent must be running and connected; see \`ringwall get endpoints\``,
  });
}
