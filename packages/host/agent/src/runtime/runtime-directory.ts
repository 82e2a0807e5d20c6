import { readlink } from "node:fs/promises";
import { join } from "node:path";

type Variables = Readonly<Record<string, string | undefined>>;

/** Returns the memory-backed directory that all agents on the machine share. */
export function runtimeDirectoryOf(environment: Variables): string {
  return environment.RUNTIME_DIRECTORY ?? "/run/ringwall";
}

/** Returns the runtime directory of the one agent that enforces in this network namespace. */
export async function networkDirectoryOf(environment: Variables): Promise<string> {
  const network = (await readlink("/proc/self/ns/net")).replaceAll(/\D/g, "");
  return join(runtimeDirectoryOf(environment), `net-${network}`);
}
