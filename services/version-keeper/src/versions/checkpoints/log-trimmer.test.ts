import { Outbox, Tasks } from "@ringwall/actor";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { LogTrimmer, sizeCut } from "./log-trimmer.ts";

const LIMIT = 1000;

function stream(messages: number, bytes: number, lastSequence = messages) {
  return { createdUnixNs: 1n, firstSequence: 1, lastSequence, size: { messages, bytes } };
}

describe("sizeCut", () => {
  it("returns 0 if the log is within the limit or its size is unknown", () => {
    expect(sizeCut(stream(10, LIMIT), LIMIT)).toBe(0);
    expect(sizeCut({ createdUnixNs: 1n, firstSequence: 1, lastSequence: 9 }, LIMIT)).toBe(0);
  });

  it("trims an oversized log to three quarters of the limit, regardless of earlier trims", async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 500 }),
        fc.integer({ min: 10, max: 100 }),
        fc.integer({ min: 0, max: 5000 }),
        (messages, each, gone) => {
          const last = messages + gone;
          const cut = sizeCut(stream(messages, messages * each, last), LIMIT);
          const kept = cut === 0 ? messages : last - cut;
          expect(kept * each).toBeLessThanOrEqual(cut === 0 ? LIMIT : LIMIT * 0.75);
        },
      ),
    );
  });
});

it("keeps the unread batches of RENDERED if a checkpoint is from before its rollback", () => {
  const at = (sequence) => ({ epoch: 1n, rendered: { streamCreatedUnixNs: 1n, sequence } });
  const outbox = new Outbox();
  const checkpoints = { complete: () => [at(20n), at(64n)] };
  const options = { versionsBytes: LIMIT };
  const trimmer = new LogTrimmer({ names: {}, outbox, options, versions: at(31n), checkpoints });
  const tasks = new Tasks(outbox, "task");
  tasks.start(trimmer.trim());
  const [{ tag }] = outbox.takeEffects()[0].effects;
  tasks.handleMessage({ kind: "stream-info", tag, ...stream(33, LIMIT) });
  expect(JSON.stringify(outbox.takeEffects())).toContain('"stream":"RENDERED","below":31');
});
