import { OperatorError } from "@ringwall/basics";
import { unwrapResponse } from "@ringwall/client";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../session.ts";

/** Longer than the server waits for a sink. */
const TEST_TIMEOUT_MS = 30_000;

/** `ringwall alerts test`. */
export function alertsCommand(context: CommandContext): Command {
  const alerts = new Command().description(
    "Tests alert sinks. `ringwall status` shows whether their deliveries succeed.",
  );
  alerts
    .command("test")
    .summary("send a test notification to an alert sink")
    .description(
      "Has the control plane post one test notification to a sink, with the same checks as a " +
        "real alert. Needs the admin role. Exits with 6 if it is not delivered.",
    )
    .argument("<name>", "name of the AlertSink")
    .action((name: string, _options: unknown, command: Command) =>
      withSession(context, command, (session) => testSink(session, name)),
    );
  return alerts;
}

async function testSink(session: Session, sink: string): Promise<void> {
  const operator = await session.operator();
  const verb = "config.test-alert";
  const response = await operator.call(verb, { sink }, { timeoutMs: TEST_TIMEOUT_MS });
  const { id, problem } = unwrapResponse(verb, response);
  if (problem !== "") {
    throw new OperatorError("refused", `the test notification did not reach ${sink}`, {
      lines: [problem],
      data: { sink, id, delivered: false, problem },
    });
  }
  session.out.result({ sink, id, delivered: true }, () => [`delivered to ${sink}: ${id}`]);
}
