import { setTimeout as sleep } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import {
  applyTopology,
  type Bus,
  diffTopology,
  inspectServers,
  isDenied,
  type TopologyChange,
} from "@ringwall/bus/client";
import { Command, Option } from "commander";
import { connectOperator } from "../../connection/bus-operator.ts";
import { checkEnvironment } from "../../connection/environment.ts";
import { stopIfInterrupted } from "../../connection/interruption.ts";
import type { Out } from "../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readCount } from "../shared/options.ts";

const REPLICATION_WAIT_MS = 120_000;
const POLL_INTERVAL_MS = 500;

interface TopologyOptions {
  readonly replicas?: number;
  readonly lowerReplicas?: boolean;
}

/** `ringwall topology diff|apply`. */
export function topologyCommand(context: CommandContext): Command {
  const topology = new Command().description("Manages the control plane's streams and buckets.");
  const replicas = () =>
    new Option(
      "--replicas <count>",
      "replicas of each stream; by default 3 in a cluster, and never fewer than a stream has",
    ).argParser(readCount);
  topology
    .command("diff")
    .summary("show how streams and buckets differ from the desired state")
    .addOption(replicas())
    .action((options: TopologyOptions, command: Command) =>
      withSession(context, command, (session) => run(session, options, false)),
    );
  topology
    .command("apply")
    .summary("create and update streams and buckets")
    .addOption(replicas())
    .option("--lower-replicas", "let --replicas remove copies that the streams have")
    .action((options: TopologyOptions, command: Command) =>
      withSession(context, command, (session) => run(session, options, true)),
    );
  return topology;
}

async function run(session: Session, options: TopologyOptions, apply: boolean): Promise<void> {
  const { replicas, lowerReplicas } = options;
  if (replicas !== undefined && ![1, 3, 5].includes(replicas))
    throw new OperatorError("usage", `--replicas must be 1, 3 or 5, not ${replicas}`);
  if (lowerReplicas && replicas === undefined)
    throw new OperatorError("usage", "--lower-replicas needs the new count in --replicas");
  await using operator = await connectOperator(session.globals, session.out, session.interrupted);
  await checkEnvironment(operator, session.globals.environment, session.out);
  if (apply) await stopIfInterrupted(session.interrupted);
  const work = apply ? applyTopology : diffTopology;
  const changes = await work(operator.bus, options).catch((error: unknown) => {
    if (!isDenied(error)) throw error;
    throw new OperatorError("denied", "your role is not allowed to inspect streams", {
      hint: "use an admin's credentials",
    });
  });
  session.out.result({ applied: apply, changes }, () => [
    ...changes.map((change) => changeText(session.out, change, apply)),
    ...(changes.every(({ kind }) => kind === "keep") ? ["streams and buckets are up to date"] : []),
  ]);
  if (apply && changes.some(addsReplicas)) await awaitReplication(operator.bus, session);
}

function addsReplicas(change: TopologyChange): boolean {
  if (change.kind !== "update" || change.setting !== "num_replicas") return false;
  return Number(change.wanted) > Number(change.is);
}

/** NATS accepts a higher replica count at once, and copies the records afterwards. */
async function awaitReplication(bus: Bus, { out, interrupted }: Session): Promise<void> {
  out.note("waiting for the new replicas to catch up");
  const hint = "NATS continues to copy; `ringwall doctor` shows when it has finished";
  const deadlineMs = performance.now() + REPLICATION_WAIT_MS;
  for (;;) {
    const { report } = await inspectServers(bus);
    const faults = report.problems.filter(({ kind }) => kind !== "clock");
    if (report.quorum === "ok" && faults.length === 0) return;
    if (interrupted.aborted) throw new OperatorError("interrupted", "interrupted", { hint });
    if (performance.now() > deadlineMs) {
      const lines = [...faults.map(({ detail }) => detail), report.summary];
      throw new OperatorError("not-converged", "the new replicas are not current", { lines, hint });
    }
    await sleep(POLL_INTERVAL_MS);
  }
}

function changeText({ paint }: Out, change: TopologyChange, applied: boolean): string {
  const { stream } = change;
  if (change.kind === "create")
    return `${paint.green("+")} ${stream} ${applied ? "created" : "is missing"}`;
  if (change.kind === "refill") {
    const state = applied ? "refilled" : "must be refilled";
    return `${paint.yellow("~")} ${stream} ${state} from the copy of an interrupted run`;
  }
  if (change.kind === "keep")
    return `= ${stream} ${change.setting}: keeps ${change.is}, which retains more`;
  const text = `${stream} ${change.setting}: ${JSON.stringify(change.is)} → ${JSON.stringify(change.wanted)}`;
  if (!change.possible) return `${paint.red("!")} ${text}, can't be changed`;
  return `${paint.yellow("~")} ${text}${change.recreates ? ", by copying the stream" : ""}`;
}
