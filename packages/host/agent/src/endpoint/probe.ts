import { get } from "node:http";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { HealthCheck } from "@ringwall/endpointmeta";

/** A probe ends after this time, whatever the server does. */
export const PROBE_TIMEOUT_MS = 1500;
const MAX_HEADER_BYTES = 16 * 1024;
/** A body is read up to this size, so that the server sees an orderly close. Its content is ignored. */
const MAX_BODY_BYTES = 16 * 1024;

const CAUSES: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection closed without an answer",
  EHOSTUNREACH: "host unreachable",
  EADDRNOTAVAIL: "not an address of this host",
  HPE_HEADER_OVERFLOW: "headers over 16 KiB",
};

/** A port of this host or of one of its guests, and how to check it. */
export interface ProbeTarget {
  readonly check: HealthCheck;
  readonly address: string;
  readonly port: number;
  /** True if the guests file gives the address to a guest. */
  readonly isGuest?: boolean;
}

/**
 * Probes once, and returns why that failed, or undefined. An HTTP check needs a 2xx status, so it follows no
 * redirect. No text from the server gets into the result.
 */
export function probe({ check, address, port, isGuest }: ProbeTarget): Promise<string | undefined> {
  return new Promise((resolve) => {
    // Binding fails unless the address is this host's own, so its probe never goes to another machine.
    const socket = connect({ host: address, port, ...(!isGuest && { localAddress: address }) });
    let stream: Socket = socket;
    const timer = setTimeout(() => end(`no answer in ${PROBE_TIMEOUT_MS} ms`), PROBE_TIMEOUT_MS);
    const end = (failure?: string) => {
      clearTimeout(timer);
      stream.destroy();
      socket.destroy();
      resolve(failure);
    };
    const fail = ({ code = "" }: NodeJS.ErrnoException) => end(describeError(code));
    socket.on("error", fail);
    socket.once("connect", () => {
      // Without a listener, a socket can connect to itself if the kernel picks the same port for it.
      if (!isGuest && socket.localPort === port) return end(CAUSES.ECONNREFUSED);
      if (check.kind === "tcp") return end();
      // A certificate names the service, not the address that is probed. The probe sends no secret.
      if (check.kind === "https")
        stream = connectTls({ socket, rejectUnauthorized: false }).on("error", fail);
      const options = {
        createConnection: () => stream,
        host: address,
        port,
        path: check.path,
        headers: { "user-agent": "ringwall-check", connection: "close" },
        maxHeaderSize: MAX_HEADER_BYTES,
      };
      get(options, (response) => {
        const { statusCode = 0 } = response;
        resolve(statusCode >= 200 && statusCode < 300 ? undefined : `HTTP status ${statusCode}`);
        response.on("data", () => stream.bytesRead > MAX_HEADER_BYTES + MAX_BODY_BYTES && end());
        response.on("error", fail).on("end", end);
      }).on("error", fail);
    });
  });
}

function describeError(code: string): string {
  if (code === "EPROTO" || code.startsWith("ERR_SSL_")) return "TLS handshake failed";
  return CAUSES[code] ?? (code.startsWith("HPE_") ? "not an HTTP answer" : code || "failed");
}
