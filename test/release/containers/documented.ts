import { commandBlocks } from "../../support/docs/commands.ts";
import { type Example, parseExamples } from "../../support/docs/examples.ts";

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
  return parseExamples(readBlocks(name));
}
