import { describe, expect, it } from "vitest";
import type { Bench } from "../testing/bench.ts";
import { body } from "../testing/records.ts";
import { A, step, withHead } from "../testing/scenes.ts";

/**
 * Including the final pause, a round lasts ten minutes, so every round ends at the same point of
 * the eviction cycle.
 */
const CHANGES_PER_ROUND = 295;
const SECONDS_PER_CHANGE = 2;
const PEERS = 50;

/** Total bytes of cached policy content, according to the gateway's own gauges. */
function keptBytes(bench: Bench): number {
  const newest = new Map(
    bench
      .all("gauge")
      .filter(({ name }) => name === "ringwall_content_kept_bytes")
      .map(({ labels, value }) => [labels?.of, value]),
  );
  expect([...newest.keys()].sort()).toEqual(["bodies", "deltas", "objects", "sets"]);
  return [...newest.values()].reduce((sum, value) => sum + value, 0);
}

describe("the content cache under continuous change", () => {
  it("stays bounded by evicting content that no agent needs within minutes", () => {
    const bench = withHead();
    bench.hello();
    bench.ack(bench.push());
    let version = 1;
    let policy = A;
    const round = () => {
      for (let change = 0; change < CHANGES_PER_ROUND; change += 1) {
        bench.effects = [];
        const network = `10.${version >> 8}.${version & 255}`;
        const next = body(...Array.from({ length: PEERS }, (_, index) => `${network}.${index}/32`));
        step(bench, version, version + 1, [policy, next]);
        bench.ack(bench.push());
        [version, policy] = [version + 1, next];
        bench.wait(SECONDS_PER_CHANGE * 1000);
      }
      bench.wait(10_000);
      return keptBytes(bench);
    };
    const first = round();
    expect(round()).toBeLessThan(first * 1.2);
    expect(round()).toBeLessThan(first * 1.2);
  });

  it("keeps an agent's current policy, so its next delta needs no stream read", () => {
    const bench = withHead();
    const session = bench.hello();
    bench.ack(bench.push());
    const { epoch, headVersion: version, digest, seq } = bench.push();
    for (let interval = 0; interval < 60; interval += 1) {
      bench.wait(10_000);
      bench.up("web-1", session, {
        case: "heartbeat",
        value: { epoch, version, digest, lastSeq: seq },
      });
    }
    bench.effects = [];
    step(bench, 1, 2, [A, body("10.0.0.9/32")]);
    expect(bench.push().body.case).toBe("delta");
    expect(bench.all("read-last")).toEqual([]);
  });
});
