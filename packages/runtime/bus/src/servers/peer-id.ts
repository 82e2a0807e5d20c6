import { createHash } from "node:crypto";

const DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const LENGTH = 8;

/**
 * Returns the id under which Raft knows a server. A restarted server knows only this id of a peer that it
 * has not met since. See `getHash` in https://github.com/nats-io/nats-server/blob/v2.15.1/server/events.go
 */
export function peerId(serverName: string): string {
  const digest = createHash("sha256").update(serverName).digest();
  return Array.from(digest.subarray(0, LENGTH), (byte) => DIGITS[byte % DIGITS.length]).join("");
}
