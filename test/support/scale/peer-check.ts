import { crc32 } from "node:zlib";
import {
  memoize,
  type ResolvedRule,
  RuleAction,
  RuleDirection,
  RuleTier,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Estate } from "./estate.ts";

/** A checksum that ignores order, and adds up over several sets. Each set is read only once. */
const checksum = memoize((peers: readonly string[]): number =>
  peers.reduce((sum, peer) => sum + crc32(peer), 0),
);

/** Compares pods' rules with one state of the estate, without sorting or copying large sets. */
export class PeerCheck {
  readonly #estate: Estate;
  /** For each slot, the checksum of the addresses in all slots before it. */
  readonly #prefixSums: number[] = [0];

  constructor(estate: Estate) {
    this.#estate = estate;
    for (let slot = 0; slot < estate.pods; slot += 1) {
      this.#prefixSums.push(this.#before(slot) + crc32(`${estate.address(slot)}/32`));
    }
  }

  /** Returns how a pod's inbound allow rules differ from the estate, or "" if they do not. */
  findProblem(slot: number, rules: readonly ResolvedRule[]): string {
    const actual = new Map<number, number>();
    for (const { ports, peerCidrs } of rules) {
      const port = ports[0]?.start ?? 0;
      actual.set(port, (actual.get(port) ?? 0) + checksum(peerCidrs));
    }
    for (const [port, peers] of this.#estate.expectedPeers(slot)) {
      const wanted =
        typeof peers === "string" ? crc32(peers) : this.#before(peers[1]) - this.#before(peers[0]);
      if (actual.get(port) !== wanted) return `admits the wrong peers on port ${port}`;
      actual.delete(port);
    }
    return actual.size === 0 ? "" : `has unexpected rules for port ${[...actual.keys()]}`;
  }

  #before(slot: number): number {
    return this.#prefixSums[slot] ?? 0;
  }
}

/** Leaves out Kubernetes' default, which an isolated pod never reaches. */
export function inboundAllowRules({ inboundRules, orderedRules }: WorkloadPolicy): ResolvedRule[] {
  const ordered = orderedRules.filter(
    ({ direction, action, tier }) =>
      direction === RuleDirection.INBOUND &&
      action === RuleAction.ALLOW &&
      tier !== RuleTier.DEFAULT,
  );
  return [...inboundRules, ...ordered.flatMap(({ match }) => match ?? [])];
}
