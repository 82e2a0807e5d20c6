import { createHash } from "node:crypto";
import type { ContainerName } from "../gen/ringwall/v1/containers_pb.ts";

/** Where the follower writes a ContainerList as JSON. Each version is renamed into place. */
export const CONTAINER_LIST_PATH = "/run/ringwall-containers/containers.json";

/** The follower writes the list at least this often, so that the agent can tell that it still runs. */
export const CONTAINER_LIST_INTERVAL_MS = 30_000;

/** Maximum number of guests that stand for the containers of one host. */
export const CONTAINER_GUESTS_PER_HOST = 256;

const ID_MAX = 64;
const DIGEST_DIGITS = 16;
const PLAIN = /^[a-z0-9-]+$/;

/**
 * Returns the id of the guest that stands for a host's containers of one name, such as
 * `shop_web_hv-1`. An id that would be ambiguous or too long ends in a hash, so that no host can
 * spell out the id of another host's guest.
 */
export function containerGuestId(
  host: string,
  { project, service }: Pick<ContainerName, "project" | "service">,
): string {
  const parts = service === "" ? [project, host] : [project, service, host];
  const id = parts.join("_");
  if (id.length <= ID_MAX && parts.every((part) => PLAIN.test(part))) return id;
  const digest = createHash("sha256").update(JSON.stringify(parts)).digest("hex");
  const readable = id.toLowerCase().replace(/[^a-z0-9_-]/g, "-");
  return `${readable.slice(0, ID_MAX - DIGEST_DIGITS - 2)}__${digest.slice(0, DIGEST_DIGITS)}`;
}

/**
 * Returns the socket at which the follower answers with a new census: a `ContainerList` with the networks that
 * builds can use, and the addresses of everything on them that is no build.
 */
export function censusSocketOf(listPath: string): string {
  return `${listPath}.sock`;
}
