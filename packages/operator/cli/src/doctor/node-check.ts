import { type Check, fail, ok } from "@ringwall/host-setup/check";
import manifest from "../../package.json" with { type: "json" };

/** Oldest supported Node release, as `major.minor`. */
const OLDEST_NODE = manifest.engines.node.replace(">=", "");

/** Checks a Node version, such as `20.19.2`, against the `engines` field of the CLI. */
export function nodeCheck(version: string): Check {
  return version.localeCompare(OLDEST_NODE, "en", { numeric: true }) >= 0
    ? ok("node", version)
    : fail("node", version, `install Node ${OLDEST_NODE} or newer`);
}
