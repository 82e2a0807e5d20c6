import { decodeText, repairWhitespace } from "@ringwall/text-formats";

/**
 * Converts a copy of the guests file that only releases up to 0.8.0 read: one with whitespace that YAML does
 * not allow, in UTF-32, or in UTF-16 without a byte order mark. Ids and addresses are ASCII.
 */
export function convertOldGuestsFile(bytes: Buffer): Buffer {
  const decoded = decodeText(bytes);
  const ascii = () => Buffer.from(bytes.filter((byte) => byte > 0 && byte < 0x80)).toString();
  return Buffer.from(repairWhitespace(decoded.ok ? decoded.value : ascii()));
}
