import { fileURLToPath } from "node:url";
import { getCallSites } from "node:util";
import type { buildProgram } from "../../../../packages/operator/cli/src/program.ts";
import { packagePath } from "../../../../scripts/workspace.ts";

type Command = Awaited<ReturnType<typeof buildProgram>>;

/** A command of the CLI, and where its action is registered in the sources. */
export interface FoundCommand {
  readonly path: string;
  readonly command: Command;
  readonly action: { readonly file: string; readonly line: number } | undefined;
}

/** Builds the CLI of a checkout and returns every command, the program itself first. */
export async function findCommands(root: string): Promise<FoundCommand[]> {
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
  // Commander does not expose actions, so record the caller of each `.action()` during a build.
  const prototype: Command = Object.getPrototypeOf(await cli.buildProgram(context, sink));
  const actions = new Map<Command, FoundCommand["action"]>();
  const original = prototype.action;
  prototype.action = function (this: Command) {
    const caller = getCallSites(2)[1];
    actions.set(
      this,
      caller && { file: fileURLToPath(caller.scriptName), line: caller.lineNumber },
    );
    return this;
  };
  const program = await cli.buildProgram(context, sink);
  prototype.action = original;
  const list = (command: Command, path: string): FoundCommand[] => [
    { path, command, action: actions.get(command) },
    ...command.commands.flatMap((each) => list(each, `${path} ${each.name()}`)),
  ];
  return list(program, program.name());
}

/** Returns the entries for a command's name, aliases, flags and variables. */
export function commandEntries({ path, command }: FoundCommand): string[] {
  const flags = command.options.flatMap((option) => {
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
  return [...pathsOf(path, command).map((each) => `command ${each}`), ...flags];
}

/** Returns a command's path under its name and under each alias. */
export function pathsOf(path: string, command: Command): string[] {
  const parent = path.slice(0, -command.name().length);
  return [command.name(), ...command.aliases()].filter(Boolean).map((name) => parent + name);
}
