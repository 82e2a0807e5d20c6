import { connectionArguments, type Globals } from "../../globals.ts";

/** Returns the global options to forward to a program that the CLI starts, such as the agent. */
export function forwardedArguments(globals: Globals): string[] {
  const { prefix, environment } = globals;
  return [
    "--prefix",
    prefix,
    ...connectionArguments(globals),
    ...(environment === undefined ? [] : ["--env", environment]),
  ];
}
