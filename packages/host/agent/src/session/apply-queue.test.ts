import { bodyDigest } from "@ringwall/rendered";
import { AckStatus } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { ApplyOutcome } from "../apply.ts";
import type { AgentEffect } from "./contract.ts";
import {
  type Bench,
  failure,
  holding,
  policy,
  started,
  UNSTORED,
} from "./testing/session-bench.ts";

const DAY_MS = 24 * 3600 * 1000;
const REFUSED = { kind: "refused", detail: "nft says no" } as const;

/** Returns an agent without a session whose stored policy had this outcome at boot. */
function bootedWith(outcome: ApplyOutcome): Bench {
  const held = policy(7n, "10.0.0.1/32");
  const digest = bodyDigest(held);
  const record = { workload: "web-1", epoch: 3n, digest, inputs: undefined, policy: held };
  return started({ record, outcome, faults: [] });
}

function look(bench: Bench): readonly AgentEffect[] {
  return bench.step({ kind: "timer", id: "drift" });
}

function settle(bench: Bench, outcome: ApplyOutcome): readonly AgentEffect[] {
  return bench.step({ kind: "applied", outcome });
}

function pause(effects: readonly AgentEffect[]): number | undefined {
  const timer = effects.findLast((each) => each.kind === "timer" && each.id === "drift");
  return timer?.kind === "timer" ? timer.delayMs : undefined;
}

const apply = expect.objectContaining({ kind: "apply" });

describe("the drift check", () => {
  it("is retried after 1 s, not 30 s, when it falls during an apply", () => {
    const bench = bootedWith(failure(false));
    expect(look(bench)).toContainEqual(apply);
    expect(pause(look(bench))).toBe(1000);
    settle(bench, { kind: "applied" });
    expect(pause(look(bench))).toBe(30_000);
  });
});

describe("a stored policy that is not in force", () => {
  it("is retried with exponential backoff, without a session, until it is installed", () => {
    const bench = bootedWith(failure(false));
    const pauses: (number | undefined)[] = [];
    for (let tries = 0; tries < 7; tries += 1) {
      expect(look(bench)).toContainEqual(apply);
      pauses.push(pause(settle(bench, failure(false))));
    }
    expect(pauses).toEqual([2000, 4000, 8000, 16_000, 30_000, 30_000, 30_000]);
    expect(look(bench)).toContainEqual(apply);
    settle(bench, { kind: "applied" });
    expect(bench.session.status).toMatchObject({ installed: true, version: 7n, detail: "" });
    expect(look(bench)).toContainEqual(expect.objectContaining({ kind: "check-drift" }));
  });

  it("keeps its retry schedule however many pushes fail in the meantime", () => {
    const bench = bootedWith(failure(false));
    expect(look(bench)).toContainEqual(apply);
    expect(pause(settle(bench, failure(false)))).toBe(2000);
    bench.open();
    for (let version = 8n; version < 14n; version += 1n) {
      bench.snapshot(policy(version, "10.0.0.9/32"), 3n);
      expect(pause(settle(bench, version === 13n ? REFUSED : failure(false)))).toBeUndefined();
    }
    const [tried] = look(bench).filter(({ kind }) => kind === "apply");
    expect(tried).toMatchObject({ record: { policy: { version: 7n } } });
    expect(pause(settle(bench, failure(false)))).toBe(4000);
  });

  it("keeps being retried even if the host refuses it", () => {
    const bench = bootedWith(REFUSED);
    for (let tries = 0; tries < 5; tries += 1) {
      expect(look(bench)).toContainEqual(apply);
      settle(bench, REFUSED);
    }
    expect(look(bench)).toContainEqual(apply);
  });
});

it("starts a drift check during an update, so that steady updates cannot postpone it", () => {
  const bench = holding(1n, "10.0.0.1/32");
  bench.snapshot(policy(2n, "10.0.0.2/32"));
  expect(look(bench)).toContainEqual(expect.objectContaining({ kind: "check-drift" }));
});

describe("a pushed policy whose apply failed", () => {
  it("is retried without another push, and a new Hello reports it once installed", () => {
    const bench = holding(1n, "10.0.0.1/32");
    bench.snapshot(policy(2n, "10.0.0.2/32"));
    settle(bench, failure(false));
    expect(bench.ack()).toMatchObject({ status: AckStatus.OUT_OF_STEP });
    expect(bench.session.status).toMatchObject({ version: 1n, installed: true, refused: [] });
    // The drift check runs first: the current policy must stay intact until the new one is
    // installed.
    expect(look(bench)).toContainEqual(expect.objectContaining({ kind: "check-drift" }));
    expect(bench.step({ kind: "drift", repaired: 0, detail: "" })).toContainEqual(apply);
    settle(bench, { kind: "applied" });
    bench.step({ kind: "timer", id: "hello" });
    expect(bench.hello()).toMatchObject({ appliedVersion: 2n, digest: { length: 32 } });
  });

  it("is stored without reinstalling if it is already in force", () => {
    const bench = holding(1n, "10.0.0.1/32");
    bench.snapshot(policy(2n, "10.0.0.2/32"));
    settle(bench, UNSTORED);
    expect(bench.session.inForce?.policy.version).toBe(2n);
    expect(bench.session.status.installed).toBe(false);
    look(bench);
    expect(bench.step({ kind: "drift", repaired: 0, detail: "" })).toContainEqual(
      expect.objectContaining({ kind: "apply", installed: true }),
    );
  });

  it("is reloaded in full if it is unknown whether it is in force", () => {
    const bench = holding(1n, "10.0.0.1/32");
    bench.snapshot(policy(2n, "10.0.0.2/32"));
    settle(bench, failure(true));
    expect(look(bench)).toContainEqual(
      expect.objectContaining({ kind: "apply", installed: false, previous: undefined }),
    );
  });

  it("is dropped for the previous policy if the host refuses it on a retry", () => {
    const bench = holding(1n, "10.0.0.1/32");
    bench.snapshot(policy(2n, "10.0.0.2/32"));
    settle(bench, failure(false));
    look(bench);
    bench.step({ kind: "drift", repaired: 0, detail: "" });
    settle(bench, REFUSED);
    look(bench);
    const effects = bench.step({ kind: "drift", repaired: 0, detail: "" });
    const again = effects.find(({ kind }) => kind === "apply");
    expect(again).toMatchObject({ installed: true, record: { policy: { version: 1n } } });
  });
});

describe("a modified ruleset whose repair fails", () => {
  it("is retried after 1 s, and heartbeats omit its digest until then", () => {
    const bench = holding(1n, "10.0.0.1/32");
    look(bench);
    expect(pause(bench.step({ kind: "drift-failed", detail: "no memory" }))).toBe(1000);
    bench.step({ kind: "timer", id: "heartbeat" });
    expect(bench.ups.at(-1)?.body.value).toMatchObject({ version: 1n, digest: new Uint8Array() });
    expect(look(bench)).toContainEqual(
      expect.objectContaining({ kind: "apply", installed: false }),
    );
  });
});

describe("a body that the host refused", () => {
  function refusing(): Bench {
    const bench = holding(1n, "10.0.0.1/32");
    bench.snapshot(policy(2n, "10.0.0.2/32"));
    settle(bench, REFUSED);
    expect(bench.session.status.refused).toHaveLength(1);
    return bench;
  }

  function retries(bench: Bench): boolean {
    if (bench.session.status.phase !== "dialling") return false;
    bench.step({ kind: "timer", id: "hello" });
    return bench.hello().retriesRefused && bench.hello().refusedDigests.length === 0;
  }

  it("may be retried after a day", () => {
    const bench = refusing();
    look(bench);
    bench.monotonicMs += DAY_MS - 1;
    look(bench);
    expect(retries(bench)).toBe(false);
    bench.monotonicMs += 1;
    look(bench);
    expect(retries(bench)).toBe(true);
    bench.open(200n);
    bench.step({ kind: "reconnected" });
    bench.step({ kind: "timer", id: "hello" });
    expect(bench.hello().retriesRefused).toBe(false);
  });

  it("may be retried once the nft version changes", () => {
    const bench = refusing();
    expect(look(bench)).toContainEqual({ kind: "read-validator-version" });
    bench.step({ kind: "validator", name: "nftables v1.0.6" });
    bench.step({ kind: "validator", name: "nftables v1.0.6" });
    expect(retries(bench)).toBe(false);
    bench.step({ kind: "validator", name: "nftables v1.1.0" });
    expect(retries(bench)).toBe(true);
  });
});
