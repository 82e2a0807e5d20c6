/** What a container's labels say. An image can carry any label, so inherited ones say nothing. */
import { create } from "@bufbuild/protobuf";
import { METADATA_PREFIX } from "@ringwall/endpointmeta";
import { type Container, type ContainerName, ContainerNameSchema } from "@ringwall/wire";
import type { Labels } from "./engine-api.ts";

const GUEST = "ringwall.io/guest";
const SERVICES = "ringwall.io/services";
const PROJECT = "com.docker.compose.project";
const SERVICE = "com.docker.compose.service";
const ANNOTATION_PREFIXES = ["endpoint.aether.io/", "endpoint.ringwall.io/", METADATA_PREFIX];

/** Labels that Compose and podman-compose put on containers, and never on the images that they build. */
const SET_ON_CONTAINERS = [
  "com.docker.compose.config-hash",
  "com.docker.compose.container-number",
  "com.docker.compose.image",
  "com.docker.compose.oneoff",
  "io.podman.compose.config-hash",
];

/** True if any of the labels could name a container. */
export function hasRelevantLabels(labels: Labels): boolean {
  return [GUEST, PROJECT].some((key) => key in labels);
}

/** Returns the projects that a network's labels name. */
export function creatorsOfNetwork(labels: Labels): string[] {
  return [...new Set([PROJECT, "io.podman.compose.project"].flatMap((key) => labels[key] || []))];
}

/** Returns the projects that a container may belong to. Without the image's labels, any label may be its own. */
export function possibleProjects(labels: Labels, imageLabels: Labels | undefined): string[] {
  if (imageLabels === undefined) return [GUEST, PROJECT].flatMap((key) => labels[key] || []);
  const { name } = readLabels(labels, imageLabels);
  return name === undefined ? [] : [name.project];
}

/** Reads a container's labels, which the engine has merged with those of its image. */
export function readLabels(
  labels: Labels,
  imageLabels: Labels,
): Pick<Container, "services" | "annotations"> & { name?: ContainerName } {
  const ownEntries = Object.entries(labels).filter(([key, value]) => imageLabels[key] !== value);
  const own = Object.fromEntries(ownEntries);
  const name = readName(labels, own);
  if (name === undefined) return { services: [], annotations: {} };
  // `compose run` starts another command, which must get the service's rules but none of its calls.
  if (labels["com.docker.compose.oneoff"] === "True")
    return { name, services: [], annotations: {} };
  return {
    name,
    services: (own[SERVICES] ?? "").split(/[\s,]+/).filter((key) => key !== ""),
    annotations: Object.fromEntries(ownEntries.filter(([key]) => isEndpointAnnotation(key))),
  };
}

function isEndpointAnnotation(key: string): boolean {
  return ANNOTATION_PREFIXES.some((prefix) => key.startsWith(prefix));
}

function readName(labels: Labels, own: Labels): ContainerName | undefined {
  if (own[GUEST]) return create(ContainerNameSchema, { project: own[GUEST] });
  // An image that Compose has built has the same project and service as its containers.
  const trusted = SET_ON_CONTAINERS.some((key) => key in own) ? labels : own;
  const { [PROJECT]: project, [SERVICE]: service } = trusted;
  return project && service ? create(ContainerNameSchema, { project, service }) : undefined;
}
