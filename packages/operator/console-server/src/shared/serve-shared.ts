import { createServer, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { messageOf } from "@ringwall/basics";
import { hostPort } from "@ringwall/text-formats";
import { listen } from "../listen.ts";
import { type Pages, SECURITY_HEADERS } from "../pages.ts";
import { serveSockets } from "../sockets.ts";
import type { ConsoleInfo } from "../tabs.ts";
import type { Upstream } from "../upstream.ts";
import { readCertificate, reloadCertificate } from "./certificate.ts";
import { IdentityProvider } from "./identity-provider.ts";
import type { Environment } from "./provider-fetch.ts";
import { type Reply, Routes } from "./routes.ts";
import type { SharedSettings } from "./settings.ts";

/** Dependencies and options of `serveSharedConsole`. */
export interface SharedConsoleDeps {
  readonly operator: Upstream;
  readonly pages: Pages;
  readonly settings: SharedSettings;
  readonly clientSecret: string;
  /** Holds the proxy variables; default: those of this process. */
  readonly environment?: Environment;
  readonly about: ConsoleInfo;
  readonly log: (message: string) => void;
}

/** A running shared console. */
export interface SharedConsole extends AsyncDisposable {
  /** The address that browsers open. It holds no secret. */
  readonly url: string;
}

const MAX_TABS = 512;
const MAX_CONNECTIONS = 4_096;
/** No request has a body, so a client that takes longer only holds a connection. */
const TIMEOUTS = { headersTimeout: 10_000, requestTimeout: 10_000 };

/** Serves the console to users who sign in with OpenID Connect, until disposed. */
export async function serveSharedConsole(deps: SharedConsoleDeps): Promise<SharedConsole> {
  const { operator, pages, settings, about, log, environment = process.env } = deps;
  const server = await createWebServer(deps);
  server.maxConnections = MAX_CONNECTIONS;
  const provider = await IdentityProvider.discover(settings.oidc, deps.clientSecret, environment);
  const { host } = settings.listen;
  const port = await listen(server, host, settings.listen.port);
  const scheme = settings.certificate === undefined ? "http" : "https";
  const url = settings.publicUrl ?? new URL(`${scheme}://${hostPort(host, port)}`);
  const routes = new Routes({ settings, url, provider, pages, log });
  const usualHeaders = {
    ...SECURITY_HEADERS,
    "Content-Type": "text/plain; charset=utf-8",
    ...(url.protocol === "https:" && { "Strict-Transport-Security": "max-age=31536000" }),
  };
  server.on("request", async (request, response) => {
    const { status, headers, body } = await routes.answer(request).catch((error): Reply => {
      log(`request failed: ${messageOf(error)}`);
      return { status: 500, body: "The request failed. The console's log has the reason.\n" };
    });
    response.writeHead(status, { ...usualHeaders, ...headers }).end(body);
  });
  const close = serveSockets(server, {
    operator,
    about,
    maxTabs: MAX_TABS,
    admit: (headers) => {
      const session = routes.sessionOf(headers);
      return session && { session };
    },
  });
  return { url: url.href, [Symbol.asyncDispose]: close };
}

async function createWebServer({ settings, log }: SharedConsoleDeps): Promise<Server> {
  const { certificate } = settings;
  if (certificate === undefined) return createServer(TIMEOUTS);
  const pair = await readCertificate(certificate);
  const server = createTlsServer({
    ...TIMEOUTS,
    ...pair,
    handshakeTimeout: TIMEOUTS.headersTimeout,
  });
  reloadCertificate(server, certificate, log);
  return server;
}
