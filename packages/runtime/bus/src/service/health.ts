import { once } from "node:events";
import { BusError } from "../errors.ts";

// An ESM import would evaluate every export of node:http, which loads Node's WebSocket client and
// adds 50 ms to startup.
const { createServer } = process.getBuiltinModule("node:http");

/** The data source of the health endpoints. */
export interface HealthView {
  /** The reasons why the service is not ready; empty if it is ready. */
  problems(): readonly string[];
  /** Conditions that need attention but do not affect readiness. */
  warnings(): readonly string[];
  /** Renders the metrics in Prometheus text format. */
  metricsPage(): Promise<string>;
}

/** A running health server. */
export interface HealthServer {
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Serves `/livez` (200 while the process responds), `/readyz` (200, or 503 with one problem per
 * line) and `/metrics`. Throws BusError `port-in-use`.
 */
export async function startHealth(
  host: string,
  port: number,
  view: HealthView,
): Promise<HealthServer> {
  const server = createServer((request, response) => {
    const send = (status: number, body: string) => {
      response.writeHead(status, { "content-type": "text/plain; charset=utf-8" }).end(body);
    };
    const path = (request.url ?? "/").split("?")[0];
    if (request.method !== "GET" && request.method !== "HEAD") {
      send(405, "only GET is allowed\n");
    } else if (path === "/livez") {
      send(200, "ok\n");
    } else if (path === "/readyz") {
      const problems = view.problems();
      const warnings = view.warnings().map((warning) => `warning: ${warning}`);
      const lines = [...(problems.length === 0 ? ["ok"] : problems), ...warnings];
      send(problems.length === 0 ? 200 : 503, `${lines.join("\n")}\n`);
    } else if (path === "/metrics") {
      view.metricsPage().then(
        (page) => send(200, page),
        (error: unknown) => send(500, `${String(error)}\n`),
      );
    } else {
      send(404, "not found; use /livez, /readyz or /metrics\n");
    }
  });
  // Without a host, Node listens on "::", or on "0.0.0.0" if the kernel has no IPv6.
  server.listen(port, host === "::" ? undefined : host);
  await once(server, "listening").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "EADDRINUSE") throw error;
    throw new BusError("port-in-use", `${host}:${port} is in use; choose another --http-port`);
  });
  const address = server.address();
  return {
    port: address === null || typeof address === "string" ? port : address.port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
