/**
 * A string's sort key: two numbers that compare in the byte order of the strings. Each number packs
 * 11 characters in base 23, where every character used in IP addresses has its own digit. Other
 * characters share digits, so the key ends at the first of them and ties are broken by comparing
 * the strings.
 */
export interface SortKey {
  high: number;
  low: number;
  /** True if the key represents the string exactly, so that no other string has the same key. */
  exact: boolean;
}

const RADIX = 23;
const SYMBOLS_PER_KEY = 11;
/** Length of the longest string that a key can represent exactly. */
export const KEYED_LENGTH = 2 * SYMBOLS_PER_KEY;

/** Digits shared by characters below, between and above the address alphabet. 0 ends a string. */
const BELOW = 1;
const BETWEEN = 15;
const ABOVE = 22;

/** The digit for each ASCII code. The mapping preserves order. */
const SYMBOLS = Uint8Array.from({ length: 128 }, (_, unit) => symbolOf(unit));

function symbolOf(unit: number): number {
  const dot = ".".charCodeAt(0);
  const colon = ":".charCodeAt(0);
  const a = "a".charCodeAt(0);
  const f = "f".charCodeAt(0);
  if (unit < dot) return BELOW;
  if (unit <= colon) return unit - dot + 2;
  if (unit < a) return BETWEEN;
  return unit <= f ? unit - a + 16 : ABOVE;
}

/** Computes a string's sort key into `keys`. */
export function computeSortKey(text: string, keys: SortKey): void {
  let high = 0;
  let low = 0;
  let exact = text.length <= KEYED_LENGTH;
  let ended = false;
  for (let index = 0; index < KEYED_LENGTH; index++) {
    let symbol = 0;
    if (!ended && index < text.length) {
      symbol = SYMBOLS[text.charCodeAt(index)] ?? ABOVE;
      if (symbol === BELOW || symbol === BETWEEN || symbol === ABOVE) {
        ended = true;
        exact = false;
      }
    }
    if (index < SYMBOLS_PER_KEY) {
      high = high * RADIX + symbol;
    } else {
      low = low * RADIX + symbol;
    }
  }
  keys.high = high;
  keys.low = low;
  keys.exact = exact;
}
