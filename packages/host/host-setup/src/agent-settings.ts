import { readFileSync } from "node:fs";
import { parseEnv } from "node:util";
import { replaceFile } from "@ringwall/files";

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

/** Sets some of the packaged agent's variables, and keeps the file's other lines. The values need no quotes. */
export async function writePackagedSettings(
  values: Readonly<Record<string, string>>,
): Promise<void> {
  let text = readFileSync(AGENT_SETTINGS, "utf8");
  for (const [name, value] of Object.entries(values)) {
    const line = new RegExp(`^${name}=.*$`, "gm");
    text = line.test(text)
      ? text.replace(line, `${name}=${value}`)
      : `${text.trimEnd()}\n${name}=${value}\n`;
  }
  await replaceFile(AGENT_SETTINGS, Buffer.from(text));
}
