import { readFileSync } from "node:fs";
import { parseEnv } from "node:util";

const AGENT_SETTINGS = "/etc/ringwall/agent.env";

/** Environment variables by name. */
export type Variables = Readonly<Record<string, string | undefined>>;

/** Returns one of the agent's variables, from `environment` or the packaged agent's settings. */
export function agentSetting(environment: Variables, name: string): string {
  return environment[name] ?? readPackagedSettings()[name] ?? "";
}

function readPackagedSettings(): Variables {
  try {
    return { ...parseEnv(readFileSync(AGENT_SETTINGS, "utf8")) };
  } catch {
    // No packaged agent is installed, or doctor does not run as root.
    return {};
  }
}
