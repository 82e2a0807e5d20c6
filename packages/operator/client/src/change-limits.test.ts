import { describe, expect, it } from "vitest";
import { checkChangeLimits } from "./change-limits.ts";

const file = (index: number) => ({ layer: "core", path: `f${index}` }) as const;
const files = Array.from({ length: 100_000 }, (_, index) => ({
  ...file(index),
  sha256: new Uint8Array(),
  size: 1,
}));
const put = (index: number, size = 1) => ({ ...file(index), bytes: new Uint8Array(size) });

describe("checkChangeLimits", () => {
  it("counts the files that the tree would have", () => {
    const change = { base: { files }, puts: [put(0), put(100_000)], removals: [] };
    expect(() => checkChangeLimits(change)).toThrow("would have 100001 files; the limit is 100000");
    expect(() => checkChangeLimits({ ...change, removals: [file(1)] })).not.toThrow();
  });

  it("refuses more bytes than one commit may carry", () => {
    const change = { base: { files: [] }, puts: [put(0, 2 ** 24), put(1)], removals: [] };
    expect(() => checkChangeLimits(change)).toThrow("the commit has 16777217 bytes in files");
  });
});
