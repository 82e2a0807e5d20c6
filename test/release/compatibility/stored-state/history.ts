import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import type { Release } from "./release.ts";

const DEADLINE_MS = 180_000;

/** A host that is revoked before its agent ever runs, and the public key that it was admitted with. */
export const REVOKED_HOST = {
  id: "retired-1",
  key: "UDMQLZVTUA5TBY3IVSETAVSKE6AUDSTWW3KAW6KDT4WJ5T2R2PR73665",
} as const;

/** An enforced host that is deregistered. A pod could have its id. */
export const REMOVED_HOST = "shop_gone-1";

/** Returns the command that applies a file of `changes`. */
export function apply(name: string): string[] {
  return ["apply", "-f", join(import.meta.dirname, "changes", `${name}.yaml`), "-m", name];
}

/** True if the latest commit is an automatic rollback. */
export async function endsWithRollback(release: Release): Promise<boolean> {
  const { commits } = await release.read<{ commits: { author: string }[] }>("history");
  return commits[0]?.author === "ringwall";
}

/** Makes the commits of a fixture. Unless `confirms` is set, one still awaits confirmation. */
export async function writeHistory(release: Release, confirms: boolean): Promise<void> {
  const commit = (...args: readonly string[]) => release.read(...args, "--wait=60");
  const enforce = (role: string, hosts: number, within: string) =>
    commit(...apply(`enforce-${role}`), `--expect-closed=${hosts}`, `--confirm-within=${within}`);

  await release.read("workload", "admit", "node-1", "--node");
  await commit(...apply("ordered-rules"));
  await commit(...apply("names"));
  await commit("mode", "role=db", "enforced", "--expect", "1", "-m", "Enforce the database");
  await commit("label", "web-1", "role=api", "-m", "Give web-1 access to the database");
  await commit(...apply("cluster"));
  await commit(...apply("routes"));
  await commit(...apply("wide"));
  await commit(...apply("simulate"));
  await commit("quarantine", "vm-1", "--allow", "api-1");

  // Release 0ebe184 leaves cache-1 quarantined but in simulation mode after this rollback.
  await enforce("cache", 1, "1m");
  await commit("quarantine", "cache-1");
  await eventually("the rollback", () => endsWithRollback(release), Boolean, DEADLINE_MS);

  await enforce("batch", 2, "5m");
  await commit("quarantine", "batch-1");
  if (confirms) await release.read("confirm");

  await release.read("workload", "admit", REVOKED_HOST.id, "--key", REVOKED_HOST.key);
  await release.read("agent", "revoke", REVOKED_HOST.id);

  await release.read("workload", "admit", REMOVED_HOST, "role=batch");
  const policy = () => release.read("get", "policy", REMOVED_HOST).then(JSON.stringify, String);
  await eventually("it is enforced", policy, (text) => /enforced/i.test(text), DEADLINE_MS);
  await release.read("workload", "deregister", REMOVED_HOST);
}
