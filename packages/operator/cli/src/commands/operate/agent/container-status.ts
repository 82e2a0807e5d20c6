/** The containers' part of `ringwall agent status`. */
import {
  CONTAINER_LIST_MAX_AGE_MS,
  CONTAINER_LIST_TOO_OLD,
  ContainerMemoryFile,
  containerListPath,
  GuestsFileCopy,
  noteContainers,
  readContainerList,
} from "@ringwall/agent";
import { agentSetting, type Variables } from "@ringwall/host-setup";
import { readAdmittedProjects } from "@ringwall/rendered";
import type { ContainerNote, WorkloadPolicy } from "@ringwall/wire";

export interface ContainerStatus {
  /** The projects that the stored policy admits. */
  readonly projects: readonly string[];
  /** Why there is no current list; empty if there is one. */
  readonly problem: string;
  readonly notes: readonly ContainerNote[];
}

/** Returns undefined for a host that has no list of containers and admits none. */
export async function readContainerStatus(
  environment: Variables,
  stateDir: string,
  policy: WorkloadPolicy | undefined,
): Promise<ContainerStatus | undefined> {
  const variable = "RINGWALL_CONTAINER_LIST";
  const path = containerListPath({ [variable]: agentSetting(environment, variable) });
  const reading = await readContainerList(path);
  const admitted = readAdmittedProjects(policy);
  const projects = [...admitted.keys()];
  if (reading.kind === "missing" && projects.length === 0) return undefined;
  if (reading.kind !== "valid") return { projects, problem: reading.problem, notes: [] };
  if (reading.ageMs >= CONTAINER_LIST_MAX_AGE_MS)
    return { projects, problem: CONTAINER_LIST_TOO_OLD, notes: [] };
  const inFile = (await new GuestsFileCopy(stateDir).load()) ?? [];
  const listed = new Set(inFile.flatMap(({ addresses }) => addresses));
  // The agent reports a damaged file, and starts without it.
  const memory = await new ContainerMemoryFile(stateDir).load().catch(() => undefined);
  const known = [...(memory?.known.values() ?? [])];
  return { projects, problem: "", notes: noteContainers(reading.list, admitted, listed, known) };
}
