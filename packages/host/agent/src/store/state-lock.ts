import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { AgentError } from "@ringwall/basics";
import { acquireLock, LockHeldError, type Unlock } from "@ringwall/files";

/** Names the agent that uses a state directory. */
export const STATE_LOCK_FILE = "lock";

/**
 * Locks a state directory, so that no second agent installs and stores policies for the same
 * workload. Throws AgentError `store-in-use` if a running agent holds the lock, or the file
 * system's error if the directory is not writable.
 */
export function lockStateDirectory(directory: string): Promise<Unlock> {
  const todo = "give this agent its own state directory";
  return lock(directory, `state directory ${directory}`, todo);
}

/**
 * Locks the ruleset of a network namespace, because two agents with different state directories
 * would endlessly replace each other's rules. All agents in the namespace must use the same
 * `directory`. Throws the same errors as `lockStateDirectory`.
 */
export function lockRuleset(directory: string): Promise<Unlock> {
  return lock(directory, "this host's ruleset", "use --backend file");
}

async function lock(directory: string, what: string, otherwise: string): Promise<Unlock> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  try {
    return await acquireLock(join(directory, STATE_LOCK_FILE));
  } catch (error) {
    if (!(error instanceof LockHeldError)) throw error;
    const by =
      error.holder === undefined ? "another agent that is starting" : `process ${error.holder}`;
    const todo = `stop that agent, or ${otherwise}`;
    throw new AgentError("store-in-use", `${what} is used by ${by}; ${todo}`, { cause: error });
  }
}
