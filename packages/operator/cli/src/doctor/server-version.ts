import { type Check, fail, ok, warn } from "@ringwall/host-setup/check";

/** Oldest nats-server release line with all the JetStream features that Ringwall needs. */
const OLDEST = [2, 12] as const;

/**
 * First release of each line that fixes the 2026 security advisories. Later lines have the fixes.
 */
const SAFE = [
  [2, 12, 12],
  [2, 14, 3],
] as const;

/** Checks that a nats-server version is supported and has no known vulnerability. */
export function checkServerVersion(version: string, place: string): Check {
  const subject = "nats-server";
  const [major = 0, minor = 0, patch = 0] = version.split(/[.-]/).map(Number);
  const isLater = (than: readonly [number, number]) =>
    major > than[0] || (major === than[0] && minor > than[1]);
  const names = SAFE.map((each) => each.join(".")).join(", ");
  if (!isLater([OLDEST[0], OLDEST[1] - 1])) {
    return fail(subject, version, `nats-server is too old: update it to one of ${names}, or newer`);
  }
  const last = SAFE[SAFE.length - 1] ?? SAFE[0];
  const line = SAFE.find((each) => each[0] === major && each[1] === minor);
  const isSafe = line === undefined ? isLater([last[0], last[1]]) : patch >= line[2];
  return isSafe
    ? ok(subject, `${version} at ${place}`)
    : warn(subject, `${version} has known vulnerabilities`, `update it to ${names}, or newer`);
}
