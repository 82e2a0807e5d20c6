import { spawnSync } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ControlPlane } from "../plane/control-plane.ts";
import { cleanEnvironment, MAIN, NODE } from "./command.ts";

/**
 * Returns the environment for a shell in which `ringwall` talks to the control plane. `scripts`
 * are further commands for its PATH, as `sh` source by name.
 */
export async function shellEnvironment(
  plane: ControlPlane,
  scripts: Readonly<Record<string, string>> = {},
): Promise<NodeJS.ProcessEnv> {
  const bin = join(plane.directory, "bin");
  await mkdir(bin, { recursive: true });
  const all = { ringwall: `exec '${NODE}' '${MAIN}' "$@"`, ...scripts };
  for (const [name, script] of Object.entries(all)) {
    await writeFile(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }
  return {
    ...cleanEnvironment(),
    HOME: plane.directory,
    PATH: `${bin}:${process.env.PATH}`,
    RINGWALL_NATS_URL: plane.nats.url,
    RINGWALL_CONTEXT: plane.nats.keysOf("admin"),
  };
}

/** True if one of the programs is not on PATH. */
export function lacksProgram(...names: readonly string[]): boolean {
  return names.some((name) => spawnSync("sh", ["-c", `command -v ${name}`]).status !== 0);
}
