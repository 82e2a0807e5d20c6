import { posix, resolve, sep } from "node:path";
import type { LayerName } from "@ringwall/client";

/** The layer and path implied by a file's location in a declared repo. */
export interface FileLocation {
  readonly layer: LayerName;
  /** Path within the layer. */
  readonly path?: string | undefined;
  /** The environment, if the file is in an environment overlay. */
  readonly environment?: string;
}

const IN_REPO = /\/gateways\/[^/]+\/(?:modes\/([^/]+)\/)?resources\/(.+)$/;

/**
 * Derives the layer and path of a file under `gateways/<gateway>/[modes/<environment>/]resources/`,
 * so that applying one file stores it where applying the whole repo would. Returns undefined for
 * any other location.
 */
export function locateInRepo(file: string): FileLocation | undefined {
  const found = IN_REPO.exec(resolve(file).split(sep).join(posix.sep));
  if (found === null) return undefined;
  const [, environment, path] = found;
  return environment === undefined
    ? { layer: "core", path }
    : { layer: "environment", path, environment };
}
