import { readFileSync } from "node:fs";
import { parseEnv } from "node:util";

/** The file with the packaged agent's variables. */
export const AGENT_SETTINGS = "/etc/ringwall/agent.env";

/** Environment variables by name. */
export type Variables = Readonly<Record<string, string | undefined>>;

/** Returns one of the agent's variables, from `environment` or the packaged agent's settings. */
export function agentSetting(environment: Variables, name: string): string {
  return environment[name] ?? readPackagedSettings()?.[name] ?? "";
}

/** Returns the packaged agent's variables, or undefined if their file cannot be read. */
export function readPackagedSettings(): Variables | undefined {
  try {
    return { ...parseEnv(readFileSync(AGENT_SETTINGS, "utf8")) };
  } catch {
    // No packaged agent is installed, or doctor does not run as root.
    return undefined;
  }
}
