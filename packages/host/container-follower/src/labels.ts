/** What a container's labels say. An image can carry any label, so inherited ones say nothing. */
import { create } from "@bufbuild/protobuf";
import { METADATA_PREFIX } from "@ringwall/endpointmeta";
import { type Container, type ContainerName, ContainerNameSchema } from "@ringwall/wire";
import type { Labels } from "./engine-api.ts";

const GUEST = "ringwall.io/guest";
const SERVICES = "ringwall.io/services";
const PROJECT = "com.docker.compose.project";
const SERVICE = "com.docker.compose.service";
const IMAGE = "com.docker.compose.image";
const ONE_OFF = "com.docker.compose.oneoff";
const HOOK = "com.docker.compose.hook";
const ANNOTATION_PREFIXES = ["endpoint.aether.io/", "endpoint.ringwall.io/", METADATA_PREFIX];

/** Labels that Compose and podman-compose put on containers, and never on the images that they build. */
const SET_ON_CONTAINERS = [
  "com.docker.compose.config-hash",
  "com.docker.compose.container-number",
  IMAGE,
  ONE_OFF,
  HOOK,
  "io.podman.compose.config-hash",
];

/** What the labels make of a container. */
export type Labelled = Pick<Container, "services" | "annotations" | "claims" | "lacksImage"> & {
  readonly name?: ContainerName;
};

const NOTHING: Labelled = { services: [], annotations: {}, claims: [], lacksImage: false };

/** True if any of the labels could name a container. */
export function hasRelevantLabels(labels: Labels): boolean {
  return [GUEST, PROJECT].some((key) => key in labels);
}

/** Returns those of an image's labels that `readLabels` compares. */
export function comparedLabels(labels: Labels): Labels {
  const keys = [GUEST, PROJECT, SERVICE, ...SET_ON_CONTAINERS];
  const entries = Object.entries(labels);
  return Object.fromEntries(entries.filter(([key]) => keys.includes(key) || isAboutRoutes(key)));
}

/** Returns the projects that a network's labels name. */
export function creatorsOfNetwork(labels: Labels): string[] {
  return [...new Set([PROJECT, "io.podman.compose.project"].flatMap((key) => labels[key] || []))];
}

/** Reads a container's labels, which the engine has merged with those of its image. */
export function readLabels(labels: Labels, imageLabels: Labels): Labelled {
  const ownEntries = Object.entries(labels).filter(([key, value]) => imageLabels[key] !== value);
  const own = Object.fromEntries(ownEntries);
  // An image that Compose has built has the same project and service as its containers.
  const trusted = SET_ON_CONTAINERS.some((key) => key in own) ? labels : own;
  const name = guestName(own) ?? composeName(trusted);
  if (name === undefined) return { ...NOTHING, claims: claimsOf(labels) };
  if (isOneOff(labels)) return { ...NOTHING, name };
  return {
    ...NOTHING,
    name,
    services: (own[SERVICES] ?? "").split(/[\s,]+/).filter((key) => key !== ""),
    annotations: Object.fromEntries(ownEntries.filter(([key]) => isEndpointAnnotation(key))),
  };
}

/**
 * Reads the labels of a container whose image is gone. Compose labels a container with a digest of its
 * image. No image can contain its own digest, so that label proves that Compose has named the container.
 */
export function readLabelsWithoutImage(labels: Labels, imageDigests: readonly string[]): Labelled {
  const isComposed = imageDigests.some((digest) => digest === labels[IMAGE]);
  const name = isComposed && !labels[GUEST] ? composeName(labels) : undefined;
  if (name === undefined) return { ...NOTHING, claims: claimsOf(labels), lacksImage: true };
  return { ...NOTHING, name, lacksImage: SERVICES in labels && !isOneOff(labels) };
}

/** True if the container has another service label than its image. */
export function hasOwnService(labels: Labels, imageLabels: Labels | undefined): boolean {
  return imageLabels !== undefined && labels[SERVICE] !== imageLabels[SERVICE];
}

/** `compose run` and hooks start another command, which gets the service's rules but none of its calls. */
function isOneOff(labels: Labels): boolean {
  return labels[ONE_OFF] === "True" || HOOK in labels;
}

function isAboutRoutes(key: string): boolean {
  return key === SERVICES || isEndpointAnnotation(key);
}

function isEndpointAnnotation(key: string): boolean {
  return ANNOTATION_PREFIXES.some((prefix) => key.startsWith(prefix));
}

function claimsOf(labels: Labels): ContainerName[] {
  return [guestName(labels), composeName(labels)].filter((name) => name !== undefined);
}

function guestName({ [GUEST]: project }: Labels): ContainerName | undefined {
  return project ? create(ContainerNameSchema, { project }) : undefined;
}

function composeName({
  [PROJECT]: project,
  [SERVICE]: service,
}: Labels): ContainerName | undefined {
  return project && service ? create(ContainerNameSchema, { project, service }) : undefined;
}
