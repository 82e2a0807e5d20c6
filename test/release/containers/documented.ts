import { commandBlocks } from "../../support/docs/commands.ts";

/** A command of a `console` block, and the output that the page shows for it. */
export interface Example {
  readonly command: string;
  readonly output: string;
}

/** Returns the text of the documentation's blocks that are marked `compose=NAME`. */
export function readBlocks(name: string): string {
  const blocks = commandBlocks().filter((block) => block.name === `compose=${name}`);
  if (blocks.length === 0) throw new Error(`no block is marked compose=${name}`);
  return blocks
    .map(({ text }) => text)
    .join("")
    .trim();
}

/** Returns the commands after the `$` prompts of those blocks, each with its output. */
export function readExamples(name: string): Example[] {
  return readBlocks(name)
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
