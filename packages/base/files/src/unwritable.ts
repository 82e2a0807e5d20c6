import { AgentError, messageOf } from "@ringwall/basics";

/** Wraps the error of a failed write to a state directory. */
export function unwritableError(directory: string, thrown: unknown): AgentError {
  const why = messageOf(thrown);
  return new AgentError(
    "store-unwritable",
    `state directory ${directory} can't be written (${why}); check free disk space and the agent's write permission`,
    { cause: thrown },
  );
}
