import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

const FOLDER =
  process.env.RINGWALL_TEST_ENGINES ??
  join(import.meta.dirname, "../../../node_modules/.cache/ringwall/engines");

/**
 * Returns a script for an engine's sandbox, after which the newest Docker and Podman that Debian has are
 * installed in that sandbox alone. The first use downloads them.
 */
export async function newestEnginesSetup(): Promise<string> {
  await promisify(execFile)("bash", [join(import.meta.dirname, "fetch-engines.sh"), FOLDER]);
  // The machine's other programs also run with the newer libraries.
  return `mount -t overlay overlay -o lowerdir=${FOLDER}/usr:/usr /usr`;
}
