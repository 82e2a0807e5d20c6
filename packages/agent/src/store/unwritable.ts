import { AgentError } from "@ringwall/nftables";

/** Wraps the error of a failed write to a state directory. */
export function unwritableError(directory: string, thrown: unknown): AgentError {
  const why = thrown instanceof Error ? thrown.message : String(thrown);
  return new AgentError(
    "store-unwritable",
    `state directory ${directory} can't be written (${why}); check free disk space and the agent's write permission`,
    { cause: thrown },
  );
}
