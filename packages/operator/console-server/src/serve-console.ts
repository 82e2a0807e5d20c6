import { createServer } from "node:http";
import { hostPort } from "@ringwall/text-formats";
import { ConsoleAuth, isSameOriginLoopback } from "./auth.ts";
import { listen } from "./listen.ts";
import { type Pages, servePage } from "./pages.ts";
import { serveSockets } from "./sockets.ts";
import type { ConsoleInfo } from "./tabs.ts";
import type { Upstream } from "./upstream.ts";

/** Default port of the console. */
export const CONSOLE_PORT = 4280;

/** Dependencies and options of `serveConsole`. */
export interface ConsoleDeps {
  readonly operator: Upstream;
  readonly pages: Pages;
  /** A loopback address. Default: 127.0.0.1. */
  readonly host?: string;
  /** Also accept connections on other interfaces, where a container's published port arrives. */
  readonly inContainer?: boolean;
  /** 0 picks a free port. */
  readonly port: number;
  /** Builds the information for browser tabs once the actual port is known. */
  readonly about: (port: number) => ConsoleInfo;
}

/** A running console server. */
export interface ConsoleServer extends AsyncDisposable {
  /** The URL to open, including the access token. */
  readonly url: string;
  /** Returns a single-use URL, for places that other users can read, such as process arguments. */
  createOneTimeUrl(): string;
}

const MAX_TABS = 64;

/** Serves the console on loopback until disposed. Throws OperatorError `usage` if the port is in use. */
export async function serveConsole(deps: ConsoleDeps): Promise<ConsoleServer> {
  const { operator, host = "127.0.0.1" } = deps;
  const server = createServer();
  const port = await listen(server, deps.inContainer === true ? "0.0.0.0" : host, deps.port);
  const admission = new ConsoleAuth();
  const address = (token: string) => `http://${hostPort(host, port)}/?token=${token}`;
  server.on("request", (request, response) => servePage(request, response, deps.pages, admission));
  const close = serveSockets(server, {
    operator,
    about: deps.about(port),
    maxTabs: MAX_TABS,
    admit: (headers) =>
      isSameOriginLoopback(headers) && admission.isAuthenticated(headers) ? {} : undefined,
  });
  return {
    url: address(admission.token),
    createOneTimeUrl: () => address(admission.createOneTimeToken()),
    [Symbol.asyncDispose]: close,
  };
}
