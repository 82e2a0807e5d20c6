import type { ContainerName } from "@ringwall/wire";

/** Label that carries a container's Compose project. */
export const PROJECT_LABEL = "compose/project";

/** Label that carries a container's Compose service, if it has one. */
export const SERVICE_LABEL = "compose/service";

/** True for the keys that Ringwall derives from a container's name. */
export function isContainerLabel(key: string): boolean {
  return key === PROJECT_LABEL || key === SERVICE_LABEL;
}

/** Returns the labels that follow from the name of a guest's containers. */
export function containerLabels({
  project,
  service,
}: Pick<ContainerName, "project" | "service">): Record<string, string> {
  return { [PROJECT_LABEL]: project, ...(service !== "" && { [SERVICE_LABEL]: service }) };
}
