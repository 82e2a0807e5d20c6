/** Finds the projects whose containers can start on each network. The agent closes those of enforced ones. */
import type { ContainerNetwork } from "@ringwall/wire";
import type { Attachment } from "./engine-api.ts";
import { type EngineNetwork, findNetwork } from "./networks.ts";

/** A container that exists, whether or not it runs. */
export interface NetworkUser {
  /** The projects that it may belong to. */
  readonly projects: readonly string[];
  /** By the network's name. */
  readonly attachments: Readonly<Record<string, Attachment>>;
}

/** Returns the bridge networks, sorted, with the projects of their users added. */
export function describeNetworks(
  networks: readonly EngineNetwork[],
  users: readonly NetworkUser[],
): ContainerNetwork[] {
  const projectsOf = new Map(networks.map((each) => [each, new Set(each.bridge?.projects)]));
  for (const { projects, attachments } of users) {
    for (const [name, attachment] of Object.entries(attachments)) {
      const network = findNetwork(networks, name, attachment);
      if (network === undefined) continue;
      for (const project of projects.length > 0 ? projects : [""])
        projectsOf.get(network)?.add(project);
    }
  }
  const described: ContainerNetwork[] = [];
  for (const [{ bridge }, projects] of projectsOf) {
    if (bridge !== undefined) described.push({ ...bridge, projects: [...projects].sort() });
  }
  return described.sort((one, other) => (one.bridge < other.bridge ? -1 : 1));
}
