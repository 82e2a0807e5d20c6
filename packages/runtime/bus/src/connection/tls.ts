import { readFileSync } from "node:fs";
import { type ConnectionOptions, checkServerIdentity, createSecureContext } from "node:tls";
import type { TlsOptions } from "@nats-io/nats-core";
import { messageOf } from "@ringwall/basics";
import { type Context, SERVER_NAME } from "@ringwall/keys";
import { BusError } from "../errors.ts";

type Settings = TlsOptions &
  Pick<ConnectionOptions, "servername" | "secureContext" | "checkServerIdentity">;

/**
 * Returns the TLS settings of a connection. Only the given CA is trusted. Ringwall's own CA puts
 * SERVER_NAME in every server certificate; a certificate from another CA may name one of `hosts`
 * instead. Throws BusError `invalid-option` if the client certificate cannot be used.
 */
export function tlsSettings(
  ca: string,
  hosts: readonly string[],
  client: Context["clientCertificate"],
): Settings {
  const server: Settings = {
    ca,
    servername: SERVER_NAME,
    checkServerIdentity: (name, certificate) =>
      hosts.some((host) => checkServerIdentity(host, certificate) === undefined)
        ? undefined
        : checkServerIdentity(name, certificate),
  };
  if (client === undefined) return { ...server, secureContext: createSecureContext({ ca }) };
  const { certFile, keyFile } = client;
  try {
    createSecureContext({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
  } catch (error) {
    const reason = messageOf(error);
    const message = `cannot use client certificate ${certFile} with key ${keyFile}: ${reason}`;
    throw new BusError("invalid-option", message, { cause: error });
  }
  // The NATS client reads both files at every connect, so a renewed certificate needs no restart.
  return { ...server, certFile, keyFile };
}
