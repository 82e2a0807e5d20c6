import { expect, it } from "vitest";
import { KeyPair } from "./nkey.ts";
import { MAX_REVOKED_HOST_KEYS, withRevokedHostKeys } from "./revoked-hosts.ts";
import { createRoot, planeOf, withPlane } from "./root.ts";
import { nextIssueTime, preloadedAccounts, serverAccounts } from "./server-accounts.ts";

const NOW_MS = Date.UTC(2030, 0, 1);
const root = withPlane(await createRoot(NOW_MS), "rw");

it.each([
  ["in the same second", 0, 1000],
  ["by a clock that was 30 s ahead", 30_000, 31_000],
  ["earlier", -5000, 0],
  ["by a clock that was a day ahead", 86_400_000, 0],
])("chooses the issue time after accounts that were issued %s", (_when, previousMs, nextMs) => {
  const previous = serverAccounts(root, NOW_MS + previousMs);
  expect(nextIssueTime(NOW_MS, previous)).toBe(NOW_MS + nextMs);
});

it("drops the oldest revoked host keys, so that the account fits in a NATS message", () => {
  const stem = KeyPair.create("user").publicKey.slice(0, -5);
  const keys = Array.from({ length: MAX_REVOKED_HOST_KEYS + 2 }, (_, at) => stem + (10_000 + at));
  const full = withRevokedHostKeys(root, "rw", keys.slice(0, -2), NOW_MS);
  expect(full.dropped).toBe(0);
  const over = withRevokedHostKeys(full.root, "rw", keys.slice(-3), NOW_MS);
  const { agents } = planeOf(over.root, "rw");
  expect(over.dropped).toBe(2);
  expect(Object.keys(agents.revoked)).toEqual(keys.slice(2));
  const token = preloadedAccounts(serverAccounts(over.root, NOW_MS)).get(agents.key.publicKey);
  expect(token?.length).toBeLessThan(600_000);
});
