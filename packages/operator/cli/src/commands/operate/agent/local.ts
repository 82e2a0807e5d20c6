import { join } from "node:path";
import {
  ANY_WORKLOAD,
  type EnforcementBackend,
  FileBackend,
  FileStore,
  GuestFileStore,
  NftablesBackend,
  type PolicyRecord,
  SCRIPT_FILE,
  type StoredState,
} from "@ringwall/agent";
import { AgentError, messageOf, OperatorError, systemCode } from "@ringwall/basics";
import type { WorkloadPolicy } from "@ringwall/wire";
import { type Command, Option } from "commander";
import { AGENT_STATE_DIRECTORY } from "../../../agent-unit.ts";

/** Options shared by the `agent` subcommands that inspect this host. */
export interface LocalOptions {
  readonly workload?: string;
  readonly stateDir: string;
  readonly nft: string;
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
    .addOption(stateDirOption())
    .addOption(new Option("--nft <binary>", "nft binary").default("nft").env("RINGWALL_NFT"));
}

/** Returns this host's nftables backend, for inspecting or removing rules. */
export function localBackend({ stateDir, nft }: LocalOptions): NftablesBackend {
  return new NftablesBackend({ directory: stateDir, compile: {}, nft: [nft] });
}

/** True if the file backend has written the stored policy, and the kernel is not known to have it. */
export async function isOnlyInFile(
  options: LocalOptions,
  { digest }: PolicyRecord,
): Promise<boolean> {
  const file = new FileBackend({ path: join(options.stateDir, SCRIPT_FILE), compile: {} });
  const digestIn = async (backend: EnforcementBackend) =>
    (await backend.current().catch(() => undefined))?.digest;
  return (await digestIn(file)) === digest && (await digestIn(localBackend(options))) !== digest;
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
    hint: "start the agent to fetch a policy: ringwall agent run --backend nftables",
  });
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

/** Returns the distinct interfaces and domains of a policy's rules, sorted. */
export function patternsIn(
  policy: WorkloadPolicy | undefined,
): Record<"interfaces" | "domains", string[]> {
  const rules = policy?.orderedRules ?? [];
  return {
    interfaces: [...new Set(rules.flatMap(({ interfaces }) => interfaces))].sort(),
    domains: [...new Set(rules.flatMap(({ domains }) => domains))].sort(),
  };
}
