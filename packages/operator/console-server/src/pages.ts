import { readdir, readFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname, join } from "node:path";
import { type ConsoleAuth, isSameOriginLoopback } from "./auth.ts";

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** The headers of every response. */
export const SECURITY_HEADERS = {
  "Content-Security-Policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; " +
    "connect-src 'self'; worker-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "X-Content-Type-Options": "nosniff",
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Opener-Policy": "same-origin",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Cache-Control": "no-store",
} as const;

/** The console's static files, by URL path. */
export type Pages = ReadonlyMap<string, { readonly type: string; readonly bytes: Buffer }>;

/** Loads the bundle's files into memory. */
export async function readPages(folder: string): Promise<Pages> {
  const names = (await readdir(folder)).filter((name) => TYPES[extname(name)] !== undefined);
  const pages = await Promise.all(
    names.map(async (name) => {
      const page = { type: TYPES[extname(name)] ?? "", bytes: await readFile(join(folder, name)) };
      return [name === "index.html" ? "/" : `/${name}`, page] as const;
    }),
  );
  return new Map(pages);
}

/** Serves a static file, after checking the request's Host, Origin, method and token. */
export function servePage(
  request: IncomingMessage,
  response: ServerResponse,
  pages: Pages,
  admission: ConsoleAuth,
): void {
  const end = (status: number, text: string, more = {}) => {
    const type = "text/plain; charset=utf-8";
    response.writeHead(status, { ...SECURITY_HEADERS, "Content-Type": type, ...more });
    response.end(request.method === "HEAD" ? undefined : text);
  };
  if (!isSameOriginLoopback(request.headers)) {
    end(403, "This console accepts only same-origin requests to 127.0.0.1 or localhost.\n");
    return;
  }
  if (request.method !== "GET" && request.method !== "HEAD") {
    end(405, "This console is read-only.\n", { Allow: "GET, HEAD" });
    return;
  }
  // Parsing can fail: "//" is read as a URL with an empty host.
  const url = URL.parse(request.url ?? "/", "http://localhost");
  if (url?.pathname === "/favicon.ico") {
    // Browsers request a favicon after a plain-text response, and would log a 403 as an error.
    end(204, "");
    return;
  }
  if (url?.pathname === "/" && admission.redeemToken(url.searchParams.get("token") ?? "")) {
    url.searchParams.delete("token");
    // Use Refresh, not a 3xx redirect. In a redirect chain that began on another site, the browser
    // would not send the SameSite=Strict cookie.
    const on = {
      Refresh: `0; url=/${url.search}`,
      "Set-Cookie": admission.cookie(request.headers),
    };
    end(200, "Opening the console …\n", on);
    return;
  }
  if (!admission.isAuthenticated(request.headers)) {
    end(403, "Open the URL that `ringwall console` printed. It contains the access token.\n");
    return;
  }
  const page = pages.get(url?.pathname ?? "");
  if (page === undefined) {
    end(404, "There is no such page.\n");
    return;
  }
  response.writeHead(200, { ...SECURITY_HEADERS, "Content-Type": page.type });
  response.end(request.method === "HEAD" ? undefined : page.bytes);
}
