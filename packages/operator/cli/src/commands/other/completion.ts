import { Argument, Command, Option } from "commander";
import { complete } from "../../completion/complete.ts";
import { COMPLETION_SCRIPTS, type Shell } from "../../completion/scripts.ts";
import type { CommandContext } from "../../session.ts";

/** `ringwall completion`. The scripts call it again with `--line` to get the candidates. */
export function completionCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Prints a script that completes commands, options, modes, workload ids and labels.\n" +
        "bash: source <(ringwall completion bash)\n" +
        "zsh: ringwall completion zsh > ~/.zfunc/_ringwall\n" +
        "fish: ringwall completion fish > ~/.config/fish/completions/ringwall.fish",
    )
    .addArgument(new Argument("<shell>", "target shell").choices(["bash", "zsh", "fish"]))
    .addOption(new Option("--line <text>", "command line up to the cursor").hideHelp())
    .action(async (shell: Shell, { line }: { readonly line?: string }, command: Command) => {
      if (line === undefined) {
        context.stdout.write(COMPLETION_SCRIPTS[shell]);
        return;
      }
      const found = await complete(context, command.parent ?? command, line);
      if (found === "files") {
        context.stdout.write("files\n");
        return;
      }
      const lines = found.candidates.map(({ word, description }) =>
        shell === "fish" && description ? `${word}\t${description}` : word,
      );
      context.stdout.write(`${["words", found.current, ...lines].join("\n")}\n`);
    });
}
