import { create } from "@bufbuild/protobuf";
import {
  type ExpiringTokens,
  ExpiringTokensSchema,
  type TokenRecord,
  tokenState,
} from "@ringwall/wire";

const MAX_WARNING_MS = 7 * 86_400_000;
const MAX_LISTED = 100;
const MAX_IDS_LISTED = 10;

/**
 * Returns the shared tokens that are in their last week, or in the last quarter of a shorter life. A
 * token for one host is left out, and so is one whose ids an open token has that lasts longer.
 */
export function findExpiringTokens(
  all: readonly TokenRecord[],
  nowMs: number,
): ExpiringTokens | undefined {
  const shared = all.filter((token) => token.uses > 1 && tokenState(token, nowMs) === "open");
  const idsOf = ({ ids }: TokenRecord) => ids.toSorted().join();
  const byExpiry = shared.toSorted((a, b) => Number(a.expiresUnixMs - b.expiresUnixMs));
  const latest = new Set(new Map(byExpiry.map((token) => [idsOf(token), token])).values());
  const tokens = shared
    .filter((token) => latest.has(token) && isNearExpiry(token, nowMs))
    .slice(0, MAX_LISTED)
    .map(({ key, ids, expiresUnixMs }) => ({
      key,
      ids: ids.slice(0, MAX_IDS_LISTED),
      expiresUnixMs,
    }));
  return tokens.length === 0 ? undefined : create(ExpiringTokensSchema, { tokens });
}

function isNearExpiry({ createdUnixMs, expiresUnixMs }: TokenRecord, nowMs: number): boolean {
  const warningMs = Math.min(MAX_WARNING_MS, Number(expiresUnixMs - createdUnixMs) / 4);
  return Number(expiresUnixMs) - nowMs <= warningMs;
}
