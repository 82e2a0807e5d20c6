import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { readIfExists } from "./folders.ts";
import type { JoinToken } from "./join-token.ts";
import { KeyPair } from "./nkey.ts";
import { writeSecret } from "./secret-file.ts";

/** Two lines: the token's public key with the workload ids, and the seed of the host's key. */
const PENDING_FILE = "pending-join.key";

/**
 * Runs `attempt` with the host's key for this token and these workloads. The key is kept in
 * `folder` until an attempt succeeds: a token counts its uses by key, so a join that is repeated
 * after an outage or a crash does not need a second use.
 */
export async function withPendingKey<Result>(
  folder: string,
  { text, workloads }: { readonly text: JoinToken; readonly workloads: readonly string[] },
  attempt: (key: KeyPair) => Promise<Result>,
): Promise<Result> {
  const file = join(folder, PENDING_FILE);
  const purpose = [text.login.key.publicKey, ...workloads].join(" ");
  const [storedPurpose, seed] = (await readIfExists(file))?.split("\n") ?? [];
  const key = storedPurpose === purpose && seed ? KeyPair.fromSeed(seed) : KeyPair.create("user");
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await writeSecret(file, `${purpose}\n${key.seed}\n`);
  const result = await attempt(key);
  await rm(file, { force: true });
  return result;
}
