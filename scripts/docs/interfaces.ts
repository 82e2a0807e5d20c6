import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/support/plane/paths.ts";

/** A member of an interface, as written in the source. */
export interface Member {
  readonly name: string;
  readonly type: string;
  readonly isOptional: boolean;
  readonly comment: string;
}

/** An interface that describes a user-written document. */
export interface Described {
  readonly comment: string;
  readonly members: readonly Member[];
}

const DECLARATION =
  /(?:\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n)?(?:export )?interface (\w+) \{\n([\s\S]*?)\n\}/g;
const MEMBER = /(?:\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\s*)?(?:readonly )?(\w+)(\?)?: ([^;]+);/g;

/** The members that a document may omit, and that its reader fills in. */
const FILLED_IN: ReadonlySet<string> = new Set(["SplitSpec.weight", "ServiceSpec.entries"]);

/**
 * Extracts a source file's interfaces and their doc comments, which are the only description of the
 * document formats. Regular expressions suffice because the sources are auto-formatted.
 */
export function readInterfaces(source: string): ReadonlyMap<string, Described> {
  const text = readFileSync(join(ROOT, source), "utf8");
  const found = new Map<string, Described>();
  for (const [, comment, name = "", body = ""] of text.matchAll(DECLARATION)) {
    const members = [...body.matchAll(MEMBER)].map(
      ([, about, member = "", optional, type = ""]): Member => ({
        name: member,
        type,
        isOptional: optional !== undefined || FILLED_IN.has(`${name}.${member}`),
        comment: plain(about),
      }),
    );
    found.set(name, { comment: plain(comment), members });
  }
  return found;
}

/** Returns the one-line doc comments of a file's exported constants, by name. */
export function readConstants(source: string): ReadonlyMap<string, string> {
  const text = readFileSync(join(ROOT, source), "utf8");
  const constants = text.matchAll(/\/\*\* ((?:(?!\*\/).)*) \*\/\nexport const (\w+)/g);
  return new Map([...constants].map(([, comment = "", name = ""]) => [name, comment]));
}

function plain(comment = ""): string {
  return comment
    .replaceAll(/\n\s*\*/g, " ")
    .replaceAll(/\s+/g, " ")
    .trim();
}
