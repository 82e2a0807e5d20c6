import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { CertificateWithKey, Validity } from "./certificate.ts";
import { AUTHORITY_FILE } from "./login.ts";
import { writeSecret } from "./secret-file.ts";

/** File name of the certificate that the servers of a cluster present to each other. */
export const ROUTE_CERTIFICATE_FILE = "route.pem";
/** File name of the route certificate's private key. */
export const ROUTE_KEY_FILE = "route.key";

/**
 * Writes a certificate for the routes between `hosts` into the servers' folder. No other certificate
 * of the authority allows client authentication, so only the holders of this one can open a route.
 */
export async function writeRouteCertificate(
  folder: string,
  authority: CertificateWithKey,
  hosts: readonly string[],
  validity: Validity,
): Promise<void> {
  const { createServerCertificate } = await import("./certificate.ts");
  const { certificate, key } = createServerCertificate(authority, hosts, validity, "route");
  await Promise.all([
    writeSecret(join(folder, AUTHORITY_FILE), authority.certificate),
    writeSecret(join(folder, ROUTE_CERTIFICATE_FILE), certificate),
    writeSecret(join(folder, ROUTE_KEY_FILE), key),
  ]);
}

/** Returns the hosts of the route certificate in the servers' folder, or undefined if it has none. */
export async function readRouteHosts(folder: string): Promise<string[] | undefined> {
  const file = join(folder, ROUTE_CERTIFICATE_FILE);
  if (!existsSync(file)) return undefined;
  const { subjectAltName = "" } = new X509Certificate(await readFile(file));
  return subjectAltName.split(", ").map((name) => name.replace(/^(DNS|IP Address):/, ""));
}
