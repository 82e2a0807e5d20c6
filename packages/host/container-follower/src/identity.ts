/** Decides which service a container belongs to, by its labels and by the containers that it refers to. */
import type { ContainerName } from "@ringwall/wire";
import type { InspectedContainer } from "./inspect.ts";
import { hasOwnService, type Labelled, readLabels, readLabelsWithoutImage } from "./labels.ts";

/** `all` has the engine's containers, also the stopped ones. */
export function identify(
  container: InspectedContainer,
  all: readonly InspectedContainer[],
): Labelled {
  const labelled = readOwnLabels(container);
  const name = labelled.claims.find((claim) => isHookOf(claim, container, all));
  return name === undefined ? labelled : { ...labelled, name, claims: [], lacksImage: false };
}

/** Returns the projects that a container may belong to. Without its image, any label may be its own. */
export function possibleProjects({ name, claims, lacksImage }: Labelled): string[] {
  if (name !== undefined) return [name.project];
  return lacksImage ? claims.map(({ project }) => project) : [];
}

export function isSameName(one?: ContainerName, other?: ContainerName): boolean {
  return one?.project === other?.project && one?.service === other?.service;
}

function readOwnLabels({ details, imageLabels }: InspectedContainer): Labelled {
  const labels = details.Config.Labels ?? {};
  if (imageLabels !== undefined) return readLabels(labels, imageLabels);
  const manifest = details.ImageManifestDescriptor?.digest;
  return readLabelsWithoutImage(labels, [details.Image, ...(manifest ? [manifest] : [])]);
}

/**
 * Compose 5.3 gives a `pre_start` hook only labels that a built image has too. But it also gives it the
 * volumes of the service's container, by id, which no image can ask for. A backup tool gets volumes in the
 * same way, so the hook must also run that container's image, or have a service label of its own.
 */
function isHookOf(
  name: ContainerName,
  { details, imageLabels }: InspectedContainer,
  all: readonly InspectedContainer[],
): boolean {
  const donors = all.filter((each) => details.HostConfig.VolumesFrom?.includes(each.details.Id));
  const isRelabelled = hasOwnService(details.Config.Labels ?? {}, imageLabels);
  return donors.some((donor) => {
    const isVouchedFor = isRelabelled || donor.details.Image === details.Image;
    return name.service !== "" && isVouchedFor && isSameName(readOwnLabels(donor).name, name);
  });
}
