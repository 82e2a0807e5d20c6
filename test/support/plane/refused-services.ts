import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseCredentials } from "@ringwall/keys";
import type { NatsServer } from "@ringwall/testkit";

/**
 * Lists these services' permission violations from the NATS server's log. A role that lacks a
 * permission its service needs could otherwise go unnoticed until production.
 */
export async function refusedServices(
  nats: NatsServer,
  services: readonly string[],
): Promise<readonly string[]> {
  const owners = new Map<string, string>();
  for (const service of services) {
    const folder = nats.keysOf(service);
    for (const file of await readdir(folder)) {
      if (!file.endsWith(".creds")) continue;
      const { key } = parseCredentials(await readFile(join(folder, file), "utf8"));
      owners.set(key.publicKey, service);
    }
  }
  const log = await readFile(nats.logFile, "utf8");
  return log.split("\n").flatMap((line) => {
    const [, key = "", refused] = /jwt:(\w+)" - (\w+ Violation .*)$/.exec(line) ?? [];
    const service = owners.get(key);
    return service === undefined ? [] : [`${service}: ${refused}`];
  });
}
