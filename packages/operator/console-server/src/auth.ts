import { randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";

/** Host header values for loopback, used directly or through an SSH tunnel. */
const LOOPBACK = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/;

/**
 * True if a request is addressed to loopback and is not cross-origin. The Host check blocks DNS
 * rebinding, where another site points its name at this machine. The Origin check blocks requests
 * from other sites' pages.
 */
export function isSameOriginLoopback({ host, origin }: IncomingHttpHeaders): boolean {
  if (host === undefined || !LOOPBACK.test(host)) return false;
  return origin === undefined || origin === `http://${host}`;
}

/** Authenticates browsers with the console's secret token: first from the URL, then a cookie. */
export class ConsoleAuth {
  readonly token = newToken();
  readonly #oneTimeTokens = new Set<string>();

  /** Creates a single-use token that admits one browser. */
  createOneTimeToken(): string {
    const invitation = newToken();
    this.#oneTimeTokens.add(invitation);
    return invitation;
  }

  /** True if `token` is the console's token or an unused invitation. Consumes the invitation. */
  redeemToken(token: string): boolean {
    return this.#isToken(token) || this.#oneTimeTokens.delete(token);
  }

  /** True if the request carries the console's token in its cookie. */
  isAuthenticated({ host, cookie = "" }: IncomingHttpHeaders): boolean {
    const name = cookieName(host);
    return cookie.split("; ").some((pair) => {
      const at = pair.indexOf("=");
      return pair.slice(0, at) === name && this.#isToken(pair.slice(at + 1));
    });
  }

  /** Returns the Set-Cookie value for a browser that presented a valid token. */
  cookie({ host }: IncomingHttpHeaders): string {
    return `${cookieName(host)}=${this.token}; Path=/; HttpOnly; SameSite=Strict`;
  }

  #isToken(text: string): boolean {
    const [given, known] = [Buffer.from(text), Buffer.from(this.token)];
    return given.length === known.length && timingSafeEqual(given, known);
  }
}

function newToken(): string {
  return randomBytes(16).toString("base64url");
}

/** Includes the port in the name, because cookies are scoped by host and consoles can share one. */
function cookieName(host = ""): string {
  return `ringwall-${/:(\d+)$/.exec(host)?.[1] ?? 80}`;
}
