/** A command of a `console` block, and the output that the page shows for it. */
export interface Example {
  readonly command: string;
  readonly output: string;
}

/** Splits a `console` block at its `$` prompts. */
export function parseExamples(block: string): Example[] {
  return block
    .split(/^\$ /m)
    .slice(1)
    .map((text) => {
      const [command = "", ...lines] = text.split("\n");
      return { command, output: lines.join("\n") };
    });
}

/** True if `actual` is the documented output. `…` stands for any text; times and spacing may differ. */
export function matchesOutput(actual: string, documented: string): boolean {
  const parts = documented.split("…").map((part) => normalize(part).replaceAll(/[^\w\s]/g, "\\$&"));
  // The lookbehind keeps "… 0 added" from matching "10 added".
  return new RegExp(`^${parts.join(".*(?:(?<!\\d)|$)")}$`).test(normalize(actual));
}

function normalize(text: string): string {
  return text
    .replaceAll(/[\d.]+ m?s\b/g, "TIME")
    .replaceAll(/\s+/g, " ")
    .trim();
}
