import { randomInt } from "node:crypto";

/** Colours for text that `Out` will write; each is the identity where colour is off. */
export interface Paint {
  readonly bold: (text: string) => string;
  readonly dim: (text: string) => string;
  readonly red: (text: string) => string;
  readonly green: (text: string) => string;
  readonly yellow: (text: string) => string;
  readonly blue: (text: string) => string;
  readonly cyan: (text: string) => string;
}

/** What decides whether colour is used. */
export interface PaintConditions {
  readonly isTerminal: boolean;
  /** False after `--no-color`. */
  readonly wanted: boolean;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

const same = (text: string) => text;

/** No colours. */
export const PLAIN: Paint = {
  bold: same,
  dim: same,
  red: same,
  green: same,
  yellow: same,
  blue: same,
  cyan: same,
};

const CSI = "\u001b[";
/**
 * Starts every colour code of `Paint`. Users' text cannot contain this random parameter, so `Out`
 * can tell our escape sequences from theirs in a finished line. `Out` removes it when it writes.
 */
const MARK = `${CSI}${randomInt(2 ** 47)};`;
const MARKED_CODE = new RegExp(`${MARK.replace("[", "\\[")}(\\d+)m`);

const sgr = (on: number, off: number) => (text: string) =>
  text === "" ? "" : `${MARK}${on}m${text}${MARK}${off}m`;

/** Splits painted text: plain text is at the even indexes, colour codes are at the odd ones. */
export function splitColours(text: string): string[] {
  return text.split(MARKED_CODE);
}

/** Returns the escape sequence for a colour code from `splitColours`. */
export function colourSequence(code: string): string {
  return `${CSI}${code}m`;
}

const COLOURED: Paint = {
  bold: sgr(1, 22),
  dim: sgr(2, 22),
  red: sgr(31, 39),
  green: sgr(32, 39),
  yellow: sgr(33, 39),
  blue: sgr(34, 39),
  cyan: sgr(36, 39),
};

/**
 * Colour only on a terminal, never with a non-empty NO_COLOR (no-color.org), TERM=dumb or
 * `--no-color`.
 */
export function choosePaint({ isTerminal, wanted, environment }: PaintConditions): Paint {
  const refused = (environment.NO_COLOR ?? "") !== "" || environment.TERM === "dumb";
  return isTerminal && wanted && !refused ? COLOURED : PLAIN;
}

/** Returns the length of a text in code points, ignoring colour codes. */
export function visibleLength(text: string): number {
  if (!/[^ -~]/.test(text)) return text.length;
  const plain = splitColours(text).filter((_part, index) => index % 2 === 0);
  return [...plain.join("")].length;
}
