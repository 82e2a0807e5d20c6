import { readJsonFile } from "../json/json-format.ts";
import { writeJson } from "../json/write-json.ts";
import { redactSecrets } from "../lints/secrets.ts";
import { isText } from "../lints/text.ts";
import type { Profile } from "../profile/profile.ts";
import type { Content } from "../tree/content.ts";
import { typeOf } from "../tree/mapping.ts";
import { lastOf } from "../tree/path.ts";

const NO_LINE_FEED = "\n\\ No newline at end of file";

/**
 * A file's text for display, with secrets redacted. It is deliberately not a `Content`, so the
 * redacted text cannot be written back.
 */
export class MaskedText {
  readonly #lines: readonly string[];

  private constructor(text: string) {
    const lines = text === "" ? [] : text.split("\n");
    const last = lines.pop();
    if (last !== undefined && last !== "") lines.push(`${last}${NO_LINE_FEED}`);
    this.#lines = lines;
  }

  /** The lines without line feeds. A missing final newline is marked on the last line. */
  get lines(): readonly string[] {
    return this.#lines;
  }

  /** Redacts a file. Returns undefined for binary content and invalid JSON. */
  static of(profile: Profile, path: string, content: Content): MaskedText | undefined {
    if (!isText(content)) return undefined;
    const text = content.text() ?? "";
    if (!path.endsWith(".json")) return new MaskedText(text.split("\n").map(maskedLine).join("\n"));
    const read = readJsonFile(content);
    if (!read.ok) return undefined;
    const { value } = read.value;
    const rule = profile.types.get(typeOf(path) ?? "");
    const redacted = redactSecrets(value, lastOf(path), rule);
    return new MaskedText(redacted === value ? text : writeJson(redacted));
  }
}

const SECRET_LINE = /^(.*?(?:password|passphrase|secret|token)[\w.-]*["']?\s*[:=]\s*)(\S.*)$/i;

/** Redacts the value after a key such as `password` or `token` in a line of non-JSON text. */
function maskedLine(line: string): string {
  return line.replace(SECRET_LINE, "$1[secret]");
}
