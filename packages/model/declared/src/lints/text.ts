import type { Content } from "../tree/content.ts";

const CARRIAGE_RETURN = 0x0d;
const NUL = 0;

/** Extensions of hand-edited files. All other files are treated as uploaded binary data. */
const TEXT_EXTENSION = /\.(?:json|ya?ml|txt|md)$/i;

/** True if a hand-edited text file contains a carriage return. Other files are not checked. */
export function hasCarriageReturn(path: string, content: Content): boolean {
  return TEXT_EXTENSION.test(path) && content.bytes.includes(CARRIAGE_RETURN) && isText(content);
}

/** True for UTF-8 without NUL. */
export function isText(content: Content): boolean {
  return !content.bytes.includes(NUL) && content.text() !== undefined;
}
