import { describe, expect, it } from "vitest";
import { markdownLines } from "./markdown.ts";

describe("markdownLines", () => {
  it("writes at most 60,000 characters and counts what does not fit", () => {
    const lines = Array.from({ length: 5_000 }, (_, at) => `role=web → role=db-${at}  tcp/5432`);
    const written = markdownLines("plan", [
      { title: "opens 5000", lines },
      { title: "closes 1", lines: ["a → b  tcp/1"] },
    ]);
    expect(written.join("\n").length).toBeLessThanOrEqual(60_000);
    expect(written.some((line) => /^- and \d+ more$/.test(line))).toBe(true);
    expect(written.at(-1)).toBe("- `a → b  tcp/1`");
  });
});
