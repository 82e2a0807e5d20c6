import { CONTAINER_LIST_PATH } from "@ringwall/wire/node";

const DEFAULT_SOCKETS = ["/run/docker.sock", "/run/podman/podman.sock"];

/** What the follower reads and writes. */
export interface FollowerSettings {
  /** The Unix sockets of the engines. */
  readonly sockets: readonly string[];
  /** True if each socket must exist. Of the default ones, one is enough. */
  readonly needsAll: boolean;
  readonly listPath: string;
  /** Where the labels of images are remembered. Without it, they are forgotten at the end. */
  readonly stateDirectory?: string | undefined;
}

/** Reads the follower's settings from environment variables. */
export function readSettings(variables: Record<string, string | undefined>): FollowerSettings {
  const named = (variables.RINGWALL_CONTAINER_SOCKETS ?? "")
    .split(",")
    .map((socket) => socket.trim().replace(/^unix:\/\//, ""))
    .filter((socket) => socket !== "");
  return {
    sockets: named.length > 0 ? named : DEFAULT_SOCKETS,
    needsAll: named.length > 0,
    listPath: variables.RINGWALL_CONTAINER_LIST || CONTAINER_LIST_PATH,
    stateDirectory: variables.STATE_DIRECTORY || undefined,
  };
}
