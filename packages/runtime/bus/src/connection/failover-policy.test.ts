import { describe, expect, it } from "vitest";
import { FailoverPolicy } from "./failover-policy.ts";

const PATIENCE_MS = 20_000;
const FLEET = 1000;
let state = 1;

/** A Lehmer generator, so that every run counts the same moves. */
function random(): number {
  state = (state * 48_271) % 2_147_483_647;
  return state / 2_147_483_647;
}

interface Scene {
  readonly isCutOff?: (second: number) => boolean;
  /** The second at which a client was last served. Default: now. */
  readonly servedAt?: (second: number) => number;
}

/** Returns the seconds at which one client moves. */
function moves(seconds: number, { isCutOff, servedAt = (now) => now }: Scene): number[] {
  const policy = new FailoverPolicy(random);
  return Array.from({ length: seconds }, (_, second) => second).filter((second) => {
    const forMs = (second - servedAt(second)) * 1000;
    const outage = { reason: "silence", forMs, patienceMs: PATIENCE_MS };
    return policy.decide(second * 1000, isCutOff?.(second) ?? false, outage) !== undefined;
  });
}

function fleet(seconds: number, scene: Scene): number[][] {
  return Array.from({ length: FLEET }, () => moves(seconds, scene));
}

function busiestSecond(all: readonly number[]): number {
  const counts = Map.groupBy(all, (second) => second);
  return Math.max(...[...counts.values()].map(({ length }) => length));
}

describe("the failover policy", () => {
  it("keeps a client that gets a message every 15 s", () => {
    expect(moves(3600, { servedAt: (now) => now - (now % 15) })).toEqual([]);
  });

  it("spreads and limits a fleet's moves while the whole control plane is down for an hour", () => {
    const clients = fleet(3600, { servedAt: () => 0 });
    for (const [first, ...later] of clients) {
      expect(first).toBeGreaterThanOrEqual(20);
      expect(first).toBeLessThanOrEqual(26);
      expect(later.length).toBeGreaterThanOrEqual(20);
      expect(later.length).toBeLessThanOrEqual(33);
    }
    const all = clients.flat();
    expect(busiestSecond(all)).toBeLessThan(FLEET / 4);
    expect(busiestSecond(all.filter((second) => second > 300))).toBeLessThan(FLEET / 40);
  });

  it("leaves a cut-off server within 3 s, and only twice if no other is left", () => {
    const clients = fleet(600, { isCutOff: (now) => now >= 100 });
    expect(new Set(clients.map(([first]) => first))).toEqual(new Set([101, 102, 103]));
    expect(new Set(clients.map(({ length }) => length))).toEqual(new Set([2]));
  });

  it("leaves a cut-off server again after the cluster has recovered", () => {
    expect(moves(300, { isCutOff: (now) => now % 100 >= 50 })).toHaveLength(6);
  });

  it("gives a server time to answer after a reconnect", () => {
    const policy = new FailoverPolicy(random);
    const outage = { reason: "silence", forMs: 60_000, patienceMs: PATIENCE_MS };
    policy.onConnected(60_000);
    expect(policy.decide(79_000, false, outage)).toBeUndefined();
    expect(policy.decide(86_000, false, outage)).toBe("silence");
  });

  it("forgets its backoff once the client has been served", () => {
    const later = moves(1030, { servedAt: (now) => (now < 1000 ? 0 : 1000) });
    expect(later.filter((second) => second >= 1000)).toHaveLength(1);
  });
});
