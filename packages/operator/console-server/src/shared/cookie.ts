import type { IncomingHttpHeaders } from "node:http";

/** A cookie of the shared console that scripts cannot read. */
export class Cookie {
  readonly #name: string;
  readonly #attributes: string;

  constructor(purpose: string, { protocol, port }: URL) {
    const isSecure = protocol === "https:";
    // Browsers let no other host set a `__Host-` cookie. They ignore ports, so the name has it.
    this.#name = `${isSecure ? "__Host-" : ""}ringwall-${purpose}${port && `-${port}`}`;
    // Lax, because the provider's redirect and links from chat tools come from other sites.
    this.#attributes = `Path=/; HttpOnly; SameSite=Lax${isSecure ? "; Secure" : ""}`;
  }

  read({ cookie = "" }: IncomingHttpHeaders): string | undefined {
    const start = `${this.#name}=`;
    const pairs = cookie.split(";").map((pair) => pair.trim());
    return pairs.find((pair) => pair.startsWith(start))?.slice(start.length);
  }

  /** Returns a Set-Cookie value. Without `maxAgeMs`, the cookie lasts until the browser exits. */
  set(value: string, maxAgeMs?: number): string {
    const maxAge = maxAgeMs === undefined ? "" : `; Max-Age=${maxAgeMs / 1000}`;
    return `${this.#name}=${value}; ${this.#attributes}${maxAge}`;
  }

  /** Returns the Set-Cookie value that deletes the cookie. */
  clear(): string {
    return this.set("", 0);
  }
}
