import { MemoryGuestBackend } from "@ringwall/agent";
import type { GuestTable } from "@ringwall/guest-tables";
import type { BodyDigest, WorkloadPolicy } from "@ringwall/wire";
import { unixMs } from "../timing.ts";
import { PODS_PER_NODE, PORTS } from "./estate.ts";
import { inboundAllowRules } from "./peer-check.ts";
import type { Replacement } from "./protocol.ts";

/** Watches the table that stands for a node's kernel, whichever policy brings it a change. */
export class WatchedBackend extends MemoryGuestBackend {
  #check: (() => void) | undefined;

  override async install(table: GuestTable): Promise<ReadonlyMap<BodyDigest, string>> {
    const refused = await super.install(table);
    this.#check?.();
    return refused;
  }

  /** Resolves with the time at which all pods had the replacement. Only one call may wait. */
  awaitInstalled(replacement: Replacement): Promise<number> {
    return new Promise((resolve) => {
      this.#check = () => {
        if (!this.#has(replacement)) return;
        this.#check = undefined;
        resolve(unixMs());
      };
      this.#check();
    });
  }

  #has(replacement: Replacement): boolean {
    if (this.table?.bindings.size !== PODS_PER_NODE) return false;
    return [...this.table.bindings.values()].every(
      ({ rules }) => typeof rules === "object" && hasReplacement(rules.policy, replacement),
    );
  }
}

/** True if a pod's policy has the added address, and lacks the removed one. */
export function hasReplacement(
  policy: WorkloadPolicy,
  { kind, added, removed }: Replacement,
): boolean {
  const listed = kind === "peer" ? metricsPeers(policy) : routeEndpoints(policy);
  const has = (address: string) =>
    listed.includes(
      kind === "peer" ? `${address}/32` : `tcp/${address}:${PORTS.next}@${PORTS.next}`,
    );
  return has(added) && (removed === undefined || !has(removed));
}

function metricsPeers(policy: WorkloadPolicy): readonly string[] {
  const rule = inboundAllowRules(policy).find(({ ports }) => ports[0]?.start === PORTS.metrics);
  return rule?.peerCidrs ?? [];
}

function routeEndpoints({ outboundRoutes }: WorkloadPolicy): readonly string[] {
  return outboundRoutes[0]?.splits[0]?.endpoints ?? [];
}
