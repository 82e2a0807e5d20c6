import { Command } from "commander";
import { acceptStateCommand } from "./commands/accept-state.ts";
import { agentCommand } from "./commands/agent.ts";
import { alertsCommand } from "./commands/alerts.ts";
import { applyCommand } from "./commands/apply.ts";
import { auditCommand } from "./commands/audit.ts";
import { completionCommand } from "./commands/completion.ts";
import { confirmCommand } from "./commands/confirm.ts";
import { consoleCommand } from "./commands/console.ts";
import { deleteCommand } from "./commands/delete.ts";
import { demoCommand } from "./commands/demo.ts";
import { devCommand } from "./commands/dev.ts";
import { doctorCommand } from "./commands/doctor.ts";
import { explainCommand } from "./commands/explain.ts";
import { flowsCommand } from "./commands/flows.ts";
import { getCommand } from "./commands/get.ts";
import { historyCommand } from "./commands/history.ts";
import { importCommand } from "./commands/import.ts";
import { importAnsibleCommand, importCsvCommand } from "./commands/import-hosts.ts";
import { keysCommand } from "./commands/keys.ts";
import { labelCommand } from "./commands/label.ts";
import { leasesCommand } from "./commands/leases.ts";
import { lintCommand } from "./commands/lint.ts";
import { matrixCommand } from "./commands/matrix.ts";
import { migrateCommand } from "./commands/migrate.ts";
import { modeCommand } from "./commands/mode.ts";
import { operatorCommand } from "./commands/operator.ts";
import { planCommand } from "./commands/plan.ts";
import { pullCommand } from "./commands/pull.ts";
import { quarantineCommand } from "./commands/quarantine.ts";
import { renderCommand } from "./commands/render.ts";
import { rollbackCommand } from "./commands/rollback.ts";
import { serveCommand } from "./commands/serve.ts";
import { serverCommand } from "./commands/server.ts";
import { showCommand } from "./commands/show.ts";
import { statusCommand } from "./commands/status.ts";
import { suggestCommand } from "./commands/suggest.ts";
import { testCommand } from "./commands/test.ts";
import { tokenCommand } from "./commands/token.ts";
import { topologyCommand } from "./commands/topology.ts";
import { traceCommand } from "./commands/trace.ts";
import { verifyCommand } from "./commands/verify.ts";
import { versionCommand } from "./commands/version.ts";
import { watchCommand } from "./commands/watch.ts";
import { workloadCommand } from "./commands/workload.ts";
import { addGlobalOptions } from "./globals.ts";
import type { TextSink } from "./output/out.ts";
import type { CommandContext } from "./session.ts";

type CommandFactory = (context: CommandContext) => Command;

const GROUPS: readonly (readonly [string, readonly CommandFactory[]])[] = [
  ["Try it:", [devCommand, demoCommand]],
  [
    "Inspect:",
    [
      consoleCommand,
      getCommand,
      statusCommand,
      historyCommand,
      auditCommand,
      traceCommand,
      showCommand,
      watchCommand,
      matrixCommand,
      flowsCommand,
      explainCommand,
    ],
  ],
  [
    "Change:",
    [
      applyCommand,
      deleteCommand,
      labelCommand,
      modeCommand,
      quarantineCommand,
      rollbackCommand,
      confirmCommand,
    ],
  ],
  [
    "Declare:",
    [renderCommand, planCommand, testCommand, pullCommand, verifyCommand, suggestCommand],
  ],
  [
    "Operate:",
    [
      serverCommand,
      serveCommand,
      agentCommand,
      tokenCommand,
      operatorCommand,
      keysCommand,
      workloadCommand,
      (context) =>
        importCommand(context)
          .addCommand(importCsvCommand(context))
          .addCommand(importAnsibleCommand(context)),
      leasesCommand,
      alertsCommand,
      topologyCommand,
      migrateCommand,
      doctorCommand,
      acceptStateCommand,
    ],
  ],
  ["Other:", [lintCommand, completionCommand, versionCommand]],
];

const EXIT_CODES_HELP = `
Exit codes: 0 done, 1 a check failed, 2 usage, 3 configuration invalid,
4 not reachable, 5 not authorised, 6 refused in the current state,
7 not converged in time, 130 interrupted.`;

/** Builds the CLI's command tree. Commander writes usage errors to `usageOutput`. */
export function buildProgram(context: CommandContext, usageOutput: TextSink): Command {
  const program = new Command("ringwall")
    .description("Label-based network segmentation and routing for mixed fleets.")
    .addHelpText("after", EXIT_CODES_HELP);
  addGlobalOptions(program);
  for (const [heading, makers] of GROUPS) {
    for (const make of makers) program.addCommand(make(context).helpGroup(heading));
  }
  program.helpCommand("help [command]", "show help for a command");
  configureCommand(program, context, usageOutput);
  return program;
}

/** Converts a description to list style: lower-case first letter and no final full stop. */
function toListStyle(description: string): string {
  return `${description.charAt(0).toLowerCase()}${description.slice(1).replace(/\.$/, "")}`;
}

function configureCommand(command: Command, context: CommandContext, usageOutput: TextSink): void {
  command
    .exitOverride()
    .showHelpAfterError("(add --help for usage)")
    .showSuggestionAfterError(true)
    .configureOutput({
      writeOut: (text) => context.stdout.write(text),
      writeErr: (text) => usageOutput.write(text),
    })
    .configureHelp({
      showGlobalOptions: command.commands.length === 0,
      // List names only. Arguments would crowd out the summaries, and each command's help has them.
      subcommandTerm: (subcommand) => subcommand.name(),
      subcommandDescription: (subcommand) =>
        subcommand.summary() || toListStyle(subcommand.description()),
    });
  for (const each of command.commands) configureCommand(each, context, usageOutput);
}
