import { describe, expect, it } from "vitest";
import { GenerationalCache } from "./generational-cache.ts";

const LIMIT = 100;

function recent(onPromote?: (name: string) => void) {
  return new GenerationalCache<number>(LIMIT, (value) => value, onPromote);
}

describe("GenerationalCache", () => {
  it("evicts entries unused for a whole generation and keeps the rest", () => {
    const kept = recent();
    kept.set("used", 1);
    kept.set("idle", 2);
    for (let turn = 0; turn < 3; turn += 1) {
      kept.rotate();
      expect(kept.get("used")).toBe(1);
    }
    expect(kept.get("idle")).toBeUndefined();
    expect(kept.weight).toBe(1);
  });

  it("stays within its size limit under any load", () => {
    const kept = recent();
    for (let index = 0; index < 1000; index += 1) {
      kept.set(`value-${index}`, 1 + (index % 10));
      kept.get(`value-${index - 5}`);
      expect(kept.weight).toBeLessThanOrEqual(LIMIT);
    }
    expect(kept.get("value-999")).toBe(10);
  });

  it("keeps two large values at once, as a diff between them requires", () => {
    const kept = recent();
    kept.set("from", 90);
    kept.set("to", 90);
    for (let turn = 0; turn < 3; turn += 1) {
      expect([kept.get("from"), kept.get("to")]).toEqual([90, 90]);
    }
  });

  it("reports a reused entry once per generation", () => {
    const again: string[] = [];
    const kept = recent((name) => again.push(name));
    kept.set("used", 1);
    kept.get("used");
    kept.rotate();
    kept.get("used");
    kept.get("used");
    expect(again).toEqual(["used"]);
  });
});
