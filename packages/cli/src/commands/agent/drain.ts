import { setTimeout as delay } from "node:timers/promises";
import { countConnections, readDrainAnswer, requestDrain } from "@ringwall/agent";
import { OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import { Command } from "commander";
import { prepareStateDirectory } from "../../agent-unit.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { waitOption } from "../options.ts";
import { DEFAULT_WAIT_SECONDS } from "../wait-converged.ts";
import { fileError, stateDirOption } from "./local.ts";

const POLL_INTERVAL_MS = 50;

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
    .summary("take this host out of all routes before maintenance")
    .description(
      "Makes routes send no new connections to this host. Its rules and open TCP connections " +
        "stay. The host remains drained, also after a reboot, until you run the command with --undo.",
    )
    .option("--undo", "return to the routes, as soon as the health check passes")
    .addOption(wait)
    .addOption(stateDirOption())
    .action((options: DrainOptions, invoked: Command) =>
      withSession(context, invoked, (session) => drain(session, options)),
    );
}

async function drain(session: Session, { stateDir, undo, wait }: DrainOptions): Promise<void> {
  const draining = undo !== true;
  await prepareStateDirectory(stateDir);
  const id = await requestDrain(stateDir, draining).catch((error: unknown) => {
    throw fileError(`${stateDir} can't be written`, error);
  });
  if (wait === undefined) {
    session.out.result({ draining, confirmed: false }, () => [
      draining
        ? "draining; `ringwall agent drain --undo` brings this host back"
        : "returning to the routes",
    ]);
    return;
  }
  const seconds = wait === true ? DEFAULT_WAIT_SECONDS : wait;
  const deadlineMs = performance.now() + seconds * 1000;
  const poll = async <Value>(read: () => Promise<Value>, isDone: (value: Value) => boolean) => {
    for (;;) {
      const value = await read();
      if (isDone(value) || session.interrupted.aborted || performance.now() >= deadlineMs)
        return value;
      await delay(POLL_INTERVAL_MS);
    }
  };
  const ports = await poll(() => readDrainAnswer(stateDir, id), Array.isArray);
  if (ports === undefined) throw unconfirmedError(draining, session.interrupted.aborted);
  if (!draining) {
    session.out.result({ draining, confirmed: true }, () => ["back in the routes of all callers"]);
    return;
  }
  const connections = await poll(
    () => countConnections(ports),
    (open) => open === 0,
  );
  session.out.result({ draining, confirmed: true, connections }, () => [
    "drained: no connected caller routes to this host",
    ...(connections === 0 ? [] : [`${count(connections, "connection")} still open`]),
  ]);
}

function unconfirmedError(isDraining: boolean, isInterrupted: boolean): OperatorError {
  const what = isDraining
    ? "this host is marked as draining, but callers may still route to it"
    : "this host has stopped draining, but callers may not route to it yet";
  const check = isDraining ? "" : "the health check must pass; ";
  return new OperatorError(isInterrupted ? "interrupted" : "not-converged", what, {
    hint: `${check}the agent must be running and connected; see \`ringwall get endpoints\``,
  });
}
