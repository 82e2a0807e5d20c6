import type { buildProgram } from "../../../../packages/operator/cli/src/program.ts";
import { packagePath } from "../../../../scripts/workspace.ts";

type Command = Awaited<ReturnType<typeof buildProgram>>;

/** Returns the commands of a checkout's CLI, with the flags and variables that `--help` shows. */
export async function commandEntries(root: string): Promise<string[]> {
  const cli: { buildProgram: typeof buildProgram } = await import(
    packagePath(root, "cli/src/program.ts")
  );
  const sink = { write: () => true };
  const context = {
    stdout: sink,
    stderr: sink,
    environment: {},
    interrupted: new AbortController().signal,
    connect: () => Promise.reject(new Error("no command is run")),
  };
  const program = await cli.buildProgram(context, sink);
  return entriesOf(program, program.name());
}

function entriesOf(command: Command, path: string): string[] {
  const flags = command.options
    .filter(({ hidden }) => !hidden)
    .flatMap((option) => {
      const forms = [
        ...(option.required ? [] : [""]),
        ...(option.required || option.optional ? [" VALUE"] : []),
        ...(option.argChoices ?? []).map((choice) => ` ${choice}`),
      ];
      const names = [option.short, option.long].filter((name) => name !== undefined);
      return [
        ...names.flatMap((name) => forms.map((form) => `flag ${path} ${name}${form}`)),
        ...(option.envVar === undefined ? [] : [`variable ${path} ${option.envVar}`]),
      ];
    });
  const below = command.commands.flatMap((each) => entriesOf(each, `${path} ${each.name()}`));
  return [`command ${path}`, ...flags, ...below];
}
