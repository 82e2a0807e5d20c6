import { mkdir, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { messageOf, OperatorError, systemCode } from "@ringwall/basics";
import { acquireLock, LockHeldError, listTree, type Unlock } from "@ringwall/files";
import { ignoreInGit } from "@ringwall/keys";

/** Where one development control plane keeps its state. */
export interface StateDirectory extends AsyncDisposable {
  readonly root: string;
  readonly nats: string;
  readonly agents: string;
  readonly logs: string;
  /** Key folders in the layout of `ringwall keys init`. `--fresh` keeps them. */
  readonly keys: string;
  /** The agents' keys. `--fresh` deletes them along with the registry that records them. */
  readonly agentKeys: string;
}

const LOCK = "running.pid";

/**
 * Creates and locks the state directory, so that two control planes never share a store. Throws
 * OperatorError `denied` without write permission, and `refused` if another process holds the lock.
 */
export async function openStateDirectory(path: string, fresh: boolean): Promise<StateDirectory> {
  const root = resolve(path);
  const directory = {
    root,
    nats: join(root, "nats"),
    agents: join(root, "agents"),
    logs: join(root, "log"),
    keys: join(root, "keys"),
    agentKeys: join(root, "keys", "agents"),
  };
  let unlock: Unlock;
  try {
    await mkdir(root, { recursive: true });
    // The directory holds private keys, and by default lies inside the user's repo.
    ignoreInGit(root, ["keys", "nats", "agents", "agents.json", "log", LOCK]);
    unlock = await lock(root);
    if (fresh) {
      // The version-keeper would take an empty store for a lost one, and repeat its quarantines.
      const quarantines = join(directory.keys, "version-keeper", "quarantines.jsonl");
      const { nats, agents, agentKeys, logs } = directory;
      for (const each of [nats, agents, agentKeys, logs, quarantines]) {
        await rm(each, { recursive: true, force: true });
      }
    }
    for (const each of [directory.nats, directory.agents, directory.logs]) {
      await mkdir(each, { recursive: true });
    }
  } catch (error) {
    throw error instanceof OperatorError ? error : directoryFailure(root, error);
  }
  return {
    ...directory,
    [Symbol.asyncDispose]: unlock,
  };
}

/** True if agents have stored anything below the directory. */
export async function holdsPolicies(agents: string): Promise<boolean> {
  const entries = await listTree(agents);
  return entries.some((entry) => entry.isFile());
}

/**
 * Takes the directory's lock. It is reentrant within a process; only the first holder releases it.
 */
async function lock(root: string): Promise<Unlock> {
  try {
    return await acquireLock(join(root, LOCK));
  } catch (error) {
    if (!(error instanceof LockHeldError)) throw error;
    if (error.holder === process.pid) return () => Promise.resolve();
    const by = error.holder === undefined ? "" : ` (process ${error.holder})`;
    throw new OperatorError("refused", `${root} is in use by another \`ringwall dev\`${by}`, {
      hint: "stop it with Ctrl-C, or use another --state-dir and --port",
    });
  }
}

function directoryFailure(root: string, error: unknown): OperatorError {
  switch (systemCode(error)) {
    case "EACCES":
    case "EPERM":
    case "EROFS":
      return new OperatorError("denied", `no permission to write to the state directory ${root}`, {
        hint: "choose another with --state-dir, or change its owner",
      });
    case "ENOTDIR":
    case "EEXIST":
      return new OperatorError("usage", `the state directory ${root} is not a directory`, {
        hint: "choose another with --state-dir",
      });
    case "ENOSPC":
      return new OperatorError("refused", `no space left for the state directory ${root}`);
    default:
      return new OperatorError("refused", `state directory ${root}: ${messageOf(error)}`);
  }
}
