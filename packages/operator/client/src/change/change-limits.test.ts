import { describe, expect, it } from "vitest";
import { changeLimitError } from "./change-limits.ts";

const file = (index: number) => ({ layer: "core", path: `f${index}` }) as const;
const files = Array.from({ length: 100_000 }, (_, index) => ({
  ...file(index),
  sha256: new Uint8Array(),
  size: 1,
}));
const put = (index: number, size = 1) => ({ ...file(index), bytes: new Uint8Array(size) });

describe("changeLimitError", () => {
  it("counts the files that the tree would have", () => {
    const change = { base: { files }, puts: [put(0), put(100_000)], removals: [] };
    expect(changeLimitError(change)?.message).toContain(
      "would have 100001 files; the limit is 100000",
    );
    expect(changeLimitError({ ...change, removals: [file(1)] })).toBeUndefined();
  });

  it("refuses more bytes than one commit may carry", () => {
    const change = { base: { files: [] }, puts: [put(0, 2 ** 24), put(1)], removals: [] };
    expect(changeLimitError(change)?.message).toContain("the commit has 16777217 bytes in files");
  });
});
