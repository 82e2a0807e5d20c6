import { create, toBinary } from "@bufbuild/protobuf";
import { bodyDigest, delta } from "@ringwall/rendered";
import { type Down, DownSchema, type WorkloadPolicy } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { digestBytes } from "../digest.ts";
import type { PolicyRecord } from "../record.ts";
import { decodeDown } from "./decode-down.ts";
import { policy } from "./testing/session-bench.ts";
import { type PushBody, type PushVerdict, validatePush } from "./validate-push.ts";

const BEFORE = policy(1n, "10.0.0.1/32");
const AFTER = policy(2n, "10.0.0.2/32");

/** Returns the same delta, addressed to one of several agents and decoded. */
function told(workloadId: string, session: bigint, headVersion = 2n): Down {
  const step = delta(BEFORE, AFTER);
  const down = { workloadId, session, seq: session, epoch: session + 1n, headVersion };
  const digest = digestBytes(bodyDigest(AFTER));
  const body = { case: "delta", value: { ...step, toVersion: headVersion } } as const;
  return decodeDown(toBinary(DownSchema, create(DownSchema, { ...down, digest, body })));
}

function takenBy(down: Down, from: WorkloadPolicy): PushVerdict {
  const have: PolicyRecord = {
    workload: down.workloadId,
    epoch: 1n,
    digest: bodyDigest(BEFORE),
    inputs: undefined,
    policy: policy(from.version, "10.0.0.1/32"),
  };
  // The pushes above are deltas.
  return validatePush(have, down, { kind: "delta", delta: down.body.value } as PushBody);
}

describe("agents in one process that receive the same push", () => {
  it("share the decoded body but keep their own header fields", () => {
    const [first, second] = [told("web-1", 7n), told("web-2", 8n)];
    expect(second.body).toBe(first.body);
    expect(first).toMatchObject({ workloadId: "web-1", session: 7n, seq: 7n, epoch: 8n });
    expect(second).toMatchObject({ workloadId: "web-2", session: 8n, seq: 8n, epoch: 9n });
    expect(told("web-3", 9n, 3n)).toMatchObject({ headVersion: 3n, seq: 9n });
  });

  it("share one resulting policy object", () => {
    const [first, second] = [told("web-1", 7n), told("web-2", 8n)].map((down) =>
      takenBy(down, BEFORE),
    );
    if (first?.kind !== "take" || second?.kind !== "take") throw new Error("a push was not taken");
    expect(first.record.policy).toEqual(AFTER);
    expect(second.record.policy).toBe(first.record.policy);
  });

  it("are out of step if their version is not the delta's base", () => {
    expect(takenBy(told("web-1", 7n), BEFORE).kind).toBe("take");
    expect(takenBy(told("web-2", 8n), AFTER)).toMatchObject({ kind: "out-of-step" });
  });
});

it("caches a message without a reference to its receive buffer", () => {
  const digest = new Uint8Array(32).fill(7);
  const down = create(DownSchema, { workloadId: "web-1", session: 7n, seq: 2n, digest });
  const received = Buffer.from(toBinary(DownSchema, down));
  const read = decodeDown(received);
  received.fill(0);
  expect(read.digest).toEqual(digest);
});
