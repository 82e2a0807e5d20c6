import { planeOf, type Root } from "./root.ts";

/** Keeps the agents' account JWT at about half of the 1 MB that a NATS message may have. */
export const MAX_REVOKED_HOST_KEYS = 5000;

/**
 * NATS refuses the credentials of a revoked key that were issued up to a given time. A time far ahead
 * also covers a registrar whose clock is fast, and credentials from a later join with the same key.
 */
const REVOKED_AHEAD_MS = 100 * 365 * 86_400_000;

/**
 * Returns the root with hosts' keys revoked in the agents' account, and the number of older
 * revocations that had to make room. Throws KeysError `invalid-folder` for an unknown control plane.
 */
export function withRevokedHostKeys(
  root: Root,
  prefix: string,
  keys: readonly string[],
  nowMs: number,
): { readonly root: Root; readonly dropped: number } {
  const plane = planeOf(root, prefix);
  const all = [
    ...Object.entries(plane.agents.revoked).filter(([key]) => !keys.includes(key)),
    ...keys.map((key) => [key, nowMs + REVOKED_AHEAD_MS] as const),
  ];
  const dropped = Math.max(0, all.length - MAX_REVOKED_HOST_KEYS);
  const agents = { ...plane.agents, revoked: Object.fromEntries(all.slice(dropped)) };
  const planes = new Map(root.planes).set(prefix, { ...plane, agents });
  return { root: { ...root, planes }, dropped };
}
