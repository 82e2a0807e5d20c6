import { hash } from "node:crypto";

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * The bytes of one file. They may contain secrets, so they are held in a private field that
 * logging, string conversion and `JSON.stringify` do not expose.
 */
export class Content {
  readonly #bytes: Uint8Array;
  #sha256: string | undefined;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** The bytes of a text in UTF-8. */
  static ofText(text: string): Content {
    return new Content(Buffer.from(text, "utf8"));
  }

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  get size(): number {
    return this.#bytes.length;
  }

  /** SHA-256 in lower-case hex, computed once. */
  get sha256(): string {
    this.#sha256 ??= hash("sha256", this.#bytes, "hex");
    return this.#sha256;
  }

  /** Decodes the bytes, keeping any byte order mark. Returns undefined for invalid UTF-8. */
  text(): string | undefined {
    try {
      return UTF8.decode(this.#bytes);
    } catch {
      return undefined;
    }
  }

  equals(other: Content): boolean {
    if (this === other) return true;
    return (
      this.#bytes.length === other.#bytes.length && Buffer.compare(this.#bytes, other.#bytes) === 0
    );
  }

  /** Serializes only the size, so that secrets cannot leak into JSON output. */
  toJSON(): { readonly bytes: number } {
    return { bytes: this.#bytes.length };
  }
}
