import type { IncomingHttpHeaders, Server } from "node:http";
import type { Duplex } from "node:stream";
import { WebSocketServer } from "ws";
import type { UserSession } from "./shared/sessions.ts";
import { Tab } from "./tab.ts";
import { type ConsoleInfo, Tabs } from "./tabs.ts";
import type { Upstream } from "./upstream.ts";

/** Dependencies and options of `serveSockets`. */
export interface SocketDeps {
  readonly operator: Upstream;
  readonly about: ConsoleInfo;
  readonly maxTabs: number;
  /** Authenticates a handshake. Undefined refuses it. The loopback console has no sessions. */
  readonly admit: (headers: IncomingHttpHeaders) => { readonly session?: UserSession } | undefined;
}

const MAX_REQUEST_BYTES = 1024 * 1024;
/** Keeps one signed-in user from taking all sockets. */
const MAX_TABS_PER_USER = 32;
/** Timeout for the WebSocket close handshake, which a tab behind a dead tunnel never completes. */
const CLOSE_TIMEOUT_MS = 1_000;

/** Accepts the WebSockets of browser tabs. Returns a function that closes them and the server. */
export function serveSockets(server: Server, deps: SocketDeps): () => Promise<void> {
  const tabs = new Tabs(deps.operator, deps.about);
  const sockets = new WebSocketServer({
    // Spread because the `ws` types lack `closeTimeout`, after which a closing socket is destroyed.
    ...{ noServer: true, maxPayload: MAX_REQUEST_BYTES, closeTimeout: CLOSE_TIMEOUT_MS },
  });
  server.on("upgrade", (request, socket: Duplex, head) => {
    const { headers, url } = request;
    const isPage = headers.origin !== undefined && url === "/socket";
    const admitted = isPage ? deps.admit(headers) : undefined;
    if (admitted === undefined) return refuse(socket, "403 Forbidden");
    const { session } = admitted;
    const isUserAtLimit = session !== undefined && tabs.countOf(session) >= MAX_TABS_PER_USER;
    if (isUserAtLimit || sockets.clients.size >= deps.maxTabs) {
      return refuse(socket, "503 Service Unavailable");
    }
    sockets.handleUpgrade(request, socket, head, (accepted) =>
      tabs.add(new Tab(accepted, deps.operator, session), accepted),
    );
  });
  return async () => {
    tabs.end();
    const gone = Array.from(sockets.clients, (socket) => {
      socket.close(1001, "the console has stopped");
      return new Promise((resolve) => socket.once("close", resolve));
    });
    server.close();
    server.closeAllConnections();
    await Promise.all(gone);
  };
}

function refuse(socket: Duplex, status: string): void {
  socket.on("error", () => undefined);
  // Destroy the socket, or a client that never closes its side would keep it open.
  socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`, () =>
    socket.destroy(),
  );
}
