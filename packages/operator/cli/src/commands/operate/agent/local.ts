import {
  ANY_WORKLOAD,
  FileStore,
  GuestFileStore,
  loadHostTime,
  type PolicyRecord,
  type StoredState,
} from "@ringwall/agent";
import { AgentError, messageOf, OperatorError, systemCode } from "@ringwall/basics";
import { AGENT_STATE_DIRECTORY } from "@ringwall/host-setup/agent-unit";
import type { TimeBounds } from "@ringwall/rendered";
import { type Command, Option } from "commander";

/** Options shared by the `agent` subcommands that inspect this host. */
export interface LocalOptions {
  readonly workload?: string;
  readonly stateDir: string;
}

export function stateDirOption(): Option {
  return new Option("--state-dir <dir>", "directory of the stored policies")
    .default(AGENT_STATE_DIRECTORY)
    .env("RINGWALL_STATE_DIR");
}

/** Converts the failure of an operation on one of this host's files. */
export function fileError(what: string, error: unknown): OperatorError {
  const code = systemCode(error);
  const message = `${what}: ${messageOf(error)}`;
  return code === "EACCES" || code === "EPERM"
    ? new OperatorError("denied", message, { hint: "run this command as root" })
    : new OperatorError("refused", message);
}

/** Adds the local options, with the same environment variables and defaults as the agent. */
export function addLocalOptions(command: Command): Command {
  return command
    .addOption(
      new Option("--workload <id>", "require the stored policy to belong to this workload").env(
        "RINGWALL_WORKLOAD",
      ),
    )
    .addOption(stateDirOption());
}

/** Loads the state that this host's agent has stored on disk. Its faults include those of the guests. */
export async function loadStoredState(options: LocalOptions): Promise<StoredState> {
  const state = await loadHostState(options);
  const host = state.record?.workload ?? options.workload;
  if (host === undefined) return state;
  const guests = await new GuestFileStore(host, options.stateDir).load();
  return { ...state, faults: [...state.faults, ...guests.faults] };
}

function loadHostState({ workload, stateDir }: LocalOptions): Promise<StoredState> {
  return new FileStore(workload ?? ANY_WORKLOAD, stateDir).load();
}

/** Loads the stored policy. Throws OperatorError `refused` if there is none. */
export async function loadStoredPolicy(options: LocalOptions): Promise<PolicyRecord> {
  const { record, faults } = await loadHostState(options);
  if (record !== undefined) return record;
  const of = options.workload === undefined ? "" : ` of ${options.workload}`;
  throw new OperatorError("refused", `${options.stateDir} holds no policy${of}`, {
    lines: faults,
    hint: "start the agent to fetch a policy: ringwall agent run",
  });
}

/** Returns the time by which this host's agent ends rules, which a clock that is behind does not set back. */
export async function readHostTime({ stateDir }: LocalOptions): Promise<TimeBounds> {
  return (await loadHostTime(stateDir, () => undefined)).clock.read();
}

/** Runs a host operation and converts an AgentError to an OperatorError. */
export async function withAgentErrors<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    throw new OperatorError(error.isPermissionDenied ? "denied" : "refused", error.message);
  }
}
