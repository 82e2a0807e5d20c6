import { type Check, fail, ok } from "@ringwall/host-setup/check";
import manifest from "../../package.json" with { type: "json" };

/** Oldest supported Node release. */
const OLDEST_NODE = manifest.engines.node.replace(">=", "");

/** Checks a Node version, such as `26.1.0`, against the `engines` field of the CLI. */
export function nodeCheck(version: string): Check {
  return version.localeCompare(OLDEST_NODE, "en", { numeric: true }) >= 0
    ? ok("node", version)
    : fail("node", version, `install Node ${OLDEST_NODE} or newer`);
}
