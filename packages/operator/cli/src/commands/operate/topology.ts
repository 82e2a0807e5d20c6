import { OperatorError } from "@ringwall/basics";
import { applyTopology, diffTopology, isDenied, type TopologyChange } from "@ringwall/bus/client";
import { Command, Option } from "commander";
import { connectOperator } from "../../connection/bus-operator.ts";
import { checkEnvironment } from "../../connection/environment.ts";
import { stopIfInterrupted } from "../../connection/interruption.ts";
import type { Out } from "../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readCount } from "../shared/options.ts";

interface TopologyOptions {
  readonly replicas: number;
}

/** `ringwall topology diff|apply`. */
export function topologyCommand(context: CommandContext): Command {
  const topology = new Command().description("Manages the control plane's streams and buckets.");
  const replicas = () =>
    new Option("--replicas <count>", "replicas of each stream; 3 in production")
      .default(1)
      .argParser(readCount);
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
    .action((options: TopologyOptions, command: Command) =>
      withSession(context, command, (session) => run(session, options, true)),
    );
  return topology;
}

async function run(session: Session, options: TopologyOptions, apply: boolean): Promise<void> {
  if (![1, 3, 5].includes(options.replicas)) {
    throw new OperatorError("usage", `--replicas must be 1, 3 or 5, not ${options.replicas}`);
  }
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
  session.out.result({ applied: apply, changes }, () => {
    if (changes.length === 0) return ["streams and buckets are up to date"];
    return changes.map((change) => changeText(session.out, change, apply));
  });
  if (apply && changes.some((change) => change.kind === "update" && !change.possible)) {
    throw new OperatorError("refused", "some settings can't be changed on existing streams", {
      hint: "back the stream up, delete it and restore it under the new settings",
    });
  }
}

function changeText({ paint }: Out, change: TopologyChange, applied: boolean): string {
  if (change.kind === "create") {
    return `${paint.green("+")} ${change.stream} ${applied ? "created" : "is missing"}`;
  }
  const values = `${JSON.stringify(change.is)} → ${JSON.stringify(change.wanted)}`;
  if (change.recreates) {
    const effect = `${applied ? "recreated" : "needs recreating"}, which drops the text of former policy versions`;
    return `${paint.yellow("~")} ${change.stream} ${change.setting}: ${values}, ${effect}`;
  }
  return change.possible
    ? `${paint.yellow("~")} ${change.stream} ${change.setting}: ${values}`
    : `${paint.red("!")} ${change.stream} ${change.setting}: ${values}, can't be changed`;
}
