import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";

/** Matches an NKey seed (user, account or operator) or a join line. */
const SECRET = /\bS[UAO][A-Z2-7]{56}\b|\brwj1\.[\w-]{20}/;

/** True if the text contains an NKey seed or a join line. */
export function holdsSecret(text: string): boolean {
  return SECRET.test(text);
}

/**
 * Lists the places where a secret has leaked: logs and world-readable files under `directory`, and
 * the command lines of `pids`.
 */
export async function leakedSecrets(
  directory: string,
  pids: readonly number[],
): Promise<readonly string[]> {
  const found: string[] = [];
  for (const path of await readdir(directory, { recursive: true })) {
    const file = join(directory, path);
    const status = await stat(file).catch(() => undefined);
    const isSeen = path.endsWith(".log") || ((status?.mode ?? 0) & 0o004) !== 0;
    if (status?.isFile() === true && isSeen && holdsSecret(await readFile(file, "utf8"))) {
      found.push(path);
    }
  }
  for (const pid of pids) {
    const line = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
    if (holdsSecret(line)) found.push(`arguments of process ${pid}`);
  }
  return found;
}
