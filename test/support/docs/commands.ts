import { PAGES, readPage } from "./pages.ts";

/** A fenced block of shell commands on a documentation page. */
export interface CommandBlock {
  readonly page: string;
  /** The text after `sh` on the opening fence, or else the block's first command. */
  readonly name: string;
  readonly text: string;
}

/** A file that a page tells the reader to create. */
export interface AskedFile {
  readonly name: string;
  readonly text: string;
}

const BLOCK = /^```(?:sh|bash|console|shell)\b *(.*)\n([\s\S]*?)^```$/gm;
/** Matches commands in a block without a language. Such blocks may hold only output or diagrams. */
const UNMARKED = /^```\n(?:\$ )?(?:npx|ringwall|npm|pnpm|docker|kubectl) (?!.*▶)/m;
const ASKED = /Put this into `([^`]+)`[^`]*^```\w+\n([\s\S]*?)^```$/gm;
const INLINE = /`(?:npx )?(ringwall [^`\n]+)`/g;

/** Returns all command blocks of all pages. Throws if a block of commands has no language. */
export function commandBlocks(): CommandBlock[] {
  return PAGES.flatMap((page) => {
    const text = readPage(page);
    if (UNMARKED.test(text)) throw new Error(`${page}: a block of commands is not marked as sh`);
    return [...text.matchAll(BLOCK)].map(([, mark = "", block = ""]) => ({
      page,
      name: mark || (/^[^#\n].*?(?=\s+#|$)/m.exec(block)?.[0] ?? ""),
      text: block,
    }));
  });
}

/** Returns the files that a page tells the reader to create. */
export function askedFiles(page: string): AskedFile[] {
  return [...readPage(page).matchAll(ASKED)].map(([, name = "", text = ""]) => ({ name, text }));
}

/** Returns the distinct inline `ringwall` commands of all pages. */
export function namedCommands(): string[] {
  const found = PAGES.flatMap((page) => [...readPage(page).matchAll(INLINE)]);
  return [...new Set(found.map(([, command = ""]) => command))].sort();
}
