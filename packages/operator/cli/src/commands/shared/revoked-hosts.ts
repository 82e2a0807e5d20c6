import { OperatorError } from "@ringwall/basics";
import { isRevoked, listWorkloads, type Operator } from "@ringwall/client";

/**
 * Maps each of the workloads whose agent is revoked to that agent's host: the workload itself, or a
 * guest's host. Returns an empty map if the registry cannot be read.
 */
export async function findRevokedHosts(
  operator: Operator,
  ids: readonly string[],
): Promise<Map<string, string>> {
  try {
    const { workloads } = await listWorkloads(operator, ids);
    const hostOf = new Map(workloads.map(({ id, host }) => [id, host || id]));
    if (hostOf.size === 0) return hostOf;
    const hosts = await listWorkloads(operator, [...new Set(hostOf.values())]);
    const revoked = new Set(hosts.workloads.filter(isRevoked).map(({ id }) => id));
    return new Map([...hostOf].filter(([, host]) => revoked.has(host)));
  } catch (error) {
    if (error instanceof OperatorError) return new Map();
    throw error;
  }
}
