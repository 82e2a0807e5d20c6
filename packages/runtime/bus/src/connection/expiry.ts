import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectTcp } from "node:net";
import { connect as connectTls } from "node:tls";
import { type Context, readToken } from "@ringwall/keys";
import { tlsSettings } from "./tls.ts";

/** The things that a connection to NATS needs and that can expire. */
export type ExpiryKind =
  "server_certificate" | "ca_certificate" | "client_certificate" | "credentials";

/** When a certificate or credentials expire. */
export interface Expiry {
  readonly kind: ExpiryKind;
  /** Unix ms. */
  readonly atMs: number;
  /** `host:port` of the server that presents the certificate. */
  readonly server?: string;
}

/** The name of each kind in messages, and how to renew it. */
export const EXPIRY_KINDS: Readonly<Record<ExpiryKind, { name: string; renewal: string }>> = {
  server_certificate: {
    name: "server certificate",
    renewal: "run `ringwall keys rotate tls KEYS`, then reload NATS",
  },
  ca_certificate: { name: "CA certificate", renewal: "replace ca.pem or the file of --nats-ca" },
  client_certificate: { name: "client certificate", renewal: "replace the file of --nats-cert" },
  credentials: {
    name: "credentials",
    renewal: "ask an admin for new ones (ringwall operator add)",
  },
};

const DAY_MS = 86_400_000;
/** Days before expiry from which operators are warned. The Prometheus rules use the same numbers. */
const WARN_DAYS: Readonly<Record<ExpiryKind, number>> = {
  server_certificate: 30,
  ca_certificate: 30,
  client_certificate: 7,
  credentials: 7,
};

/** True if the date has passed, or is near enough to warn about. */
export function isExpiring({ kind, atMs }: Expiry, nowMs: number): boolean {
  return atMs - nowMs < WARN_DAYS[kind] * DAY_MS;
}

/** Describes the expiries that have passed or are near, for the catalogue of problems. */
export function findNearExpiries(
  expiries: readonly Expiry[],
  nowMs: number,
): (Expiry & { name: string; renewal: string; leftMs: number })[] {
  return expiries
    .filter((expiry) => isExpiring(expiry, nowMs))
    .map((expiry) => ({ ...expiry, ...EXPIRY_KINDS[expiry.kind], leftMs: expiry.atMs - nowMs }));
}

const DEFAULT_PORT = 4222;
const PROBE_TIMEOUT_MS = 5000;
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Returns the expiry dates of a client's own files, and of each server that can be reached. Never rejects. */
export async function readExpiries(context: Context, signal: AbortSignal): Promise<Expiry[]> {
  const probes = context.url
    .split(",")
    .map((url) => probeServer(url.trim(), context, signal).catch(() => []));
  return [...(await Promise.all(probes)).flat(), ...localExpiries(context)];
}

/** Returns the expiry dates of a client's own files. Omits files that are unreadable or have none. */
export function localExpiries(context: Pick<Context, "keys" | "clientCertificate">): Expiry[] {
  const { keys, clientCertificate: client } = context;
  const readers: readonly [ExpiryKind, () => number | undefined][] = [
    // One valid CA in a bundle may be enough.
    [
      "ca_certificate",
      () => Math.max(...(keys().authority.match(PEM_CERTIFICATE) ?? []).map(notAfter)),
    ],
    ["client_certificate", () => client && notAfter(readFileSync(client.certFile, "utf8"))],
    ["credentials", () => (readToken(keys().token, 0).exp ?? Number.POSITIVE_INFINITY) * 1000],
  ];
  return readers.flatMap(([kind, read]) => {
    try {
      const atMs = read();
      return atMs !== undefined && Number.isFinite(atMs) ? [{ kind, atMs }] : [];
    } catch {
      // Connecting reports unreadable files.
      return [];
    }
  });
}

function notAfter(pem: string): number {
  return Date.parse(new X509Certificate(pem).validTo);
}

/**
 * Reads the certificate that a server presents now. An open connection cannot tell, because it
 * outlives both a rotation and the expiry of its certificate. Nothing is sent after the handshake.
 */
async function probeServer(url: string, context: Context, stop: AbortSignal): Promise<Expiry[]> {
  const { keys, clientCertificate: client } = context;
  const { hostname, port: given } = new URL(url.includes("://") ? url : `nats://${url}`);
  const host = hostname.replace(/^\[|\]$/g, "");
  const port = Number(given || DEFAULT_PORT);
  const server = `${hostname}:${port}`;
  const settings = tlsSettings(keys().authority, [host], client);
  const identity = client && {
    cert: readFileSync(client.certFile),
    key: readFileSync(client.keyFile),
  };
  const signal = AbortSignal.any([stop, AbortSignal.timeout(PROBE_TIMEOUT_MS)]);
  const socket = connectTcp({ host, port });
  socket.on("error", () => undefined);
  try {
    // NATS sends its INFO line before TLS starts.
    await once(socket, "data", { signal });
    // The handshake must finish for an expired certificate too; the result is checked below.
    const tls = connectTls({ ...settings, ...identity, socket, rejectUnauthorized: false });
    tls.on("error", () => undefined);
    await once(tls, "secureConnect", { signal });
    const isOurs = tls.authorized || String(tls.authorizationError) === "CERT_HAS_EXPIRED";
    const atMs = Date.parse(tls.getPeerCertificate().valid_to);
    // Without a clean shutdown the server logs a failed handshake.
    await once(tls.end().resume(), "close", { signal }).catch(() => undefined);
    return isOurs ? [{ kind: "server_certificate", atMs, server }] : [];
  } finally {
    socket.destroy();
  }
}
