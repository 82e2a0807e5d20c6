import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { OperatorError } from "@ringwall/client";
import { WebSocketServer } from "ws";
import type { BusOperator } from "../connection/bus-operator.ts";
import { systemCode } from "../errors.ts";
import { ConsoleAuth, isSameOriginLoopback } from "./auth.ts";
import { type Pages, servePage } from "./pages.ts";
import { Tab } from "./tab.ts";
import { type ConsoleInfo, Tabs } from "./tabs.ts";

/** Default port of the console. */
export const CONSOLE_PORT = 4280;

/** Dependencies and options of `serveConsole`. */
export interface ConsoleDeps {
  readonly operator: BusOperator;
  readonly pages: Pages;
  /** Port on 127.0.0.1; 0 picks a free one. */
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

const MAX_REQUEST_BYTES = 1024 * 1024;
const MAX_TABS = 64;
/** Timeout for the WebSocket close handshake, which a tab behind a dead tunnel never completes. */
const CLOSE_TIMEOUT_MS = 1_000;

/** Serves the console on loopback until disposed. Throws OperatorError `usage` if the port is in use. */
export async function serveConsole(parts: ConsoleDeps): Promise<ConsoleServer> {
  const server = createServer();
  const port = await listen(server, parts.port);
  const admission = new ConsoleAuth();
  const address = (token: string) => `http://127.0.0.1:${port}/?token=${token}`;
  const tabs = new Tabs(parts.operator, parts.about(port));
  server.on("request", (request, response) => servePage(request, response, parts.pages, admission));
  const sockets = new WebSocketServer({
    // Spread because the `ws` types lack `closeTimeout`, after which a closing socket is destroyed.
    ...{ noServer: true, maxPayload: MAX_REQUEST_BYTES, closeTimeout: CLOSE_TIMEOUT_MS },
  });
  server.on("upgrade", (request, socket: Duplex, head) => {
    const { headers, url } = request;
    const isPage = headers.origin !== undefined && isSameOriginLoopback(headers);
    const mayOpen = isPage && url === "/socket" && admission.isAuthenticated(headers);
    if (!mayOpen || sockets.clients.size >= MAX_TABS) {
      const status = mayOpen ? "503 Service Unavailable" : "403 Forbidden";
      socket.on("error", () => undefined);
      socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
      return;
    }
    sockets.handleUpgrade(request, socket, head, (accepted) =>
      tabs.add(new Tab(accepted, parts.operator), accepted),
    );
  });
  return {
    url: address(admission.token),
    createOneTimeUrl: () => address(admission.createOneTimeToken()),
    async [Symbol.asyncDispose]() {
      tabs.end();
      const gone = Array.from(sockets.clients, (socket) => {
        socket.close(1001, "the console has stopped");
        return new Promise((resolve) => socket.once("close", resolve));
      });
      server.close();
      server.closeAllConnections();
      await Promise.all(gone);
    },
  };
}

async function listen(server: Server, port: number): Promise<number> {
  server.listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch (error) {
    if (systemCode(error) !== "EADDRINUSE") throw error;
    throw new OperatorError("usage", `port ${port} on 127.0.0.1 is already in use`, {
      hint: "a console may already be running; --port 0 picks a free port",
    });
  }
  // `address()` returns a string only for Unix sockets and pipes, never for TCP.
  return (server.address() as AddressInfo).port;
}
