import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { REFUSAL_CONFIRM_MS, RefusalClassifier } from "./refusal-classifier.ts";

const BODY = "body";
const TROUBLE = { code: "backend-unavailable" };

let nowMs: number;
let healthy: boolean;
let judge: RefusalClassifier;

beforeEach(() => {
  nowMs = 1000;
  healthy = true;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  judge = new RefusalClassifier(() =>
    Promise.resolve({ ok: healthy, errorText: healthy ? "" : "no such table" }),
  );
});

afterEach(() => {
  vi.restoreAllMocks();
});

describe("a refusal by nft", () => {
  it("is final once nft refuses the same body again later while accepting other scripts", async () => {
    await expect(judge.confirm("bad set", () => [{ key: BODY }])).rejects.toMatchObject(TROUBLE);
    nowMs += REFUSAL_CONFIRM_MS - 1;
    await expect(judge.confirm("bad set", () => [{ key: BODY }])).rejects.toMatchObject(TROUBLE);
    nowMs += 1;
    expect(await judge.confirm("bad set", () => [{ key: BODY }])).toEqual([{ key: BODY }]);
  });

  it("is never final on a host where nft refuses every script", async () => {
    healthy = false;
    for (let tries = 0; tries < 5; tries += 1) {
      nowMs += REFUSAL_CONFIRM_MS;
      await expect(judge.confirm("bad set", () => [{ key: BODY }])).rejects.toThrow(
        "known-good ruleset: no such table",
      );
    }
  });

  it("becomes final for any number of bodies that are refused together", async () => {
    const many = Array.from({ length: 110 }, (_, at) => ({ key: `body-${at}` }));
    await expect(judge.confirm("bad set", () => many)).rejects.toMatchObject(TROUBLE);
    nowMs += REFUSAL_CONFIRM_MS;
    expect(await judge.confirm("bad set", () => [...many, { key: "new" }])).toEqual(many);
  });

  it("is forgotten once nft accepts the body", async () => {
    await expect(judge.confirm("bad set", () => [{ key: BODY }])).rejects.toMatchObject(TROUBLE);
    nowMs += REFUSAL_CONFIRM_MS;
    judge.recordAccepted(BODY);
    await expect(judge.confirm("bad set", () => [{ key: BODY }])).rejects.toMatchObject(TROUBLE);
  });
});
