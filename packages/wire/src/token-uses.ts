import type { TokenRecord } from "./gen/ringwall/v1/identity_pb.ts";

/** Returns the number of hosts that have joined with a token. */
export function usesOf({ usedBy, earlierUses }: TokenRecord): number {
  return earlierUses + usedBy.length;
}

/** Tells whether a token admits more hosts, or else why not. */
export function tokenState(
  token: TokenRecord,
  nowMs: number,
): "open" | "revoked" | "expired" | "used up" {
  if (token.revoked) return "revoked";
  if (token.expiresUnixMs <= nowMs) return "expired";
  return token.uses > 0 && usesOf(token) >= token.uses ? "used up" : "open";
}
