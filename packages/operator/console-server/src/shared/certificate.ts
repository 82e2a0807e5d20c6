import { readFile } from "node:fs/promises";
import type { Server } from "node:https";
import { createSecureContext } from "node:tls";
import { messageOf, OperatorError } from "@ringwall/basics";
import type { CertificateFiles } from "./settings.ts";

const RELOAD_INTERVAL_MS = 60_000;

/** Reads a certificate and its key, and checks that they match. Throws OperatorError `usage`. */
export async function readCertificate(
  files: CertificateFiles,
): Promise<{ readonly cert: Buffer; readonly key: Buffer }> {
  try {
    const [cert, key] = await Promise.all([readFile(files.cert), readFile(files.key)]);
    createSecureContext({ cert, key });
    return { cert, key };
  } catch (error) {
    throw new OperatorError("usage", `cannot use the TLS certificate: ${messageOf(error)}`, {
      hint: "--tls-cert and --tls-key take a certificate chain and its key, as PEM files",
    });
  }
}

/** Reloads the files until the server closes, so that a renewal needs no restart. */
export function reloadCertificate(
  server: Server,
  files: CertificateFiles,
  log: (message: string) => void,
): void {
  const timer = setInterval(() => {
    readCertificate(files)
      .then((pair) => server.setSecureContext(pair))
      .catch((error: unknown) => log(`${messageOf(error)}; keeping the previous one`));
  }, RELOAD_INTERVAL_MS).unref();
  server.once("close", () => clearInterval(timer));
}
