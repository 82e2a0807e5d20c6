import { join } from "node:path";

/** The plugin's `type` in a CNI configuration, which is also the name of its file. */
export const PLUGIN_NAME = "ringwall-gate";

/** The plugin's configuration, in the folder that has the network's name. */
export const DROP_IN_NAME = "ringwall-gate.conf";

/** The directories that the agent shares with the plugin. Each has the same path for both. */
export interface GateDirectories {
  /** Where the container runtime reads CNI configurations. */
  readonly config: string;
  /** Where the container runtime looks for CNI plugins. */
  readonly bin: string;
  readonly state: string;
  readonly runtime: string;
  readonly proc: string;
}

/** The files of the boot gate. */
export interface GatePaths {
  readonly plugin: string;
  /** Written and deleted to make the runtime read its CNI configuration again. */
  readonly reload: string;
  /** On disk while the gate is installed: `on BOOT_ID SURVIVAL`, or `off`. */
  readonly record: string;
  /** From the agent: `open BOOT_ID`, or `held BOOT_ID UPTIME` while it is loading the rules. */
  readonly mark: string;
  /** From the plugin, for its last pod: `BOOT_ID NETWORK`. */
  readonly called: string;
  /** From the plugin, for the first pod that it held: `BOOT_ID UPTIME`. */
  readonly firstHeld: string;
  readonly bootId: string;
  readonly uptime: string;
}

export function recordPathIn(stateDirectory: string): string {
  return join(stateDirectory, "boot-gate");
}

export function gatePathsOf({ config, bin, state, runtime, proc }: GateDirectories): GatePaths {
  return {
    plugin: join(bin, PLUGIN_NAME),
    reload: join(config, ".ringwall-reload"),
    record: recordPathIn(state),
    mark: join(runtime, "boot-gate"),
    called: join(runtime, "boot-gate-called"),
    // The runtime directory does not exist before the agent starts, and sh cannot create it.
    firstHeld: join(runtime, "..", PLUGIN_NAME),
    bootId: join(proc, "sys/kernel/random/boot_id"),
    uptime: join(proc, "uptime"),
  };
}
