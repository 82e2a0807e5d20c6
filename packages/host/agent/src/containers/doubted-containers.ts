/**
 * A container's labels are in doubt if they may be its image's. They then give it no rules. But it may be what
 * they say, so it must not be opened where an enforced project runs.
 */
import { create } from "@bufbuild/protobuf";
import type { AdmittedProjects } from "@ringwall/rendered";
import {
  type Container,
  type ContainerList,
  type ContainerNetwork,
  ContainerSchema,
} from "@ringwall/wire";
import { networksOf } from "./closed-networks.ts";

/** Returns the containers that claim an enforced project, and are on one of the `enforced` networks. */
export function findClosedByDoubt(
  { containers }: ContainerList,
  projects: AdmittedProjects,
  enforced: readonly ContainerNetwork[],
): Container[] {
  return containers.filter(
    (container) =>
      container.claims.some(({ project }) => projects.get(project)?.isEnforced) &&
      networksOf([container], enforced).length > 0,
  );
}

/**
 * A container whose image is gone is probably what it claims. It gets a stand-in without an address, so that
 * its guest exists and does not count as SYNCED.
 */
export function standInsOf({ containers }: ContainerList, projects: AdmittedProjects): Container[] {
  return containers.flatMap(({ title, run, claims, lacksImage, unprotected }) => {
    const name = claims.find(({ project }) => projects.has(project));
    if (!lacksImage || name === undefined) return [];
    return create(ContainerSchema, { title, run, name, claims, lacksImage, unprotected });
  });
}

/** Names a closed container for a note, with the cause and the fix. */
export function describeDoubt({ title, lacksImage }: Container): string {
  return lacksImage
    ? `${title} (its image is gone; recreate it)`
    : `${title} (named only by its image; use compose run)`;
}
