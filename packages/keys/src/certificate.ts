import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";
import { isIP } from "node:net";
import { bits, DER_TRUE, der, integer, octets, oid, sequence, set, time, utf8 } from "./der.ts";

// node:crypto parses certificates but cannot create them, and libraries that can add a dozen
// packages. This file builds the only two kinds needed (RFC 5280): a CA, and a server certificate.

/** A certificate and its key, both PEM. */
export interface CertificateWithKey {
  readonly certificate: string;
  readonly key: string;
}

/** A certificate's validity period, counted from `nowMs`. */
export interface Validity {
  readonly nowMs: number;
  readonly days: number;
}

const DAY_MS = 24 * 3600 * 1000;
/** Certificates are backdated by this much, for hosts whose clocks are behind. */
const SKEW_MS = DAY_MS;
const ECDSA_SHA256 = sequence(oid("1.2.840.10045.4.3.2"));
const SERVER_AUTH = oid("1.3.6.1.5.5.7.3.1");
const CLIENT_AUTH = oid("1.3.6.1.5.5.7.3.2");
/** Extended key usages. A server in a cluster both accepts and opens routes. */
const USAGES = { server: [SERVER_AUTH], route: [SERVER_AUTH, CLIENT_AUTH] };

/** Creates a self-signed CA for server certificates. */
export function createAuthority(name: string, validity: Validity): CertificateWithKey {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const certificate = signCertificate({
    subject: name,
    issuer: name,
    publicKey,
    signer: privateKey,
    signerKey: publicKey,
    validity,
    // Basic constraints: a CA with path length 0. Key usage: sign certificates and CRLs.
    extensions: [
      extension("2.5.29.19", sequence(DER_TRUE, integer(Uint8Array.of(0))), true),
      extension("2.5.29.15", bits(Uint8Array.of(0x06), 1), true),
    ],
  });
  return { certificate, key: pem(privateKey) };
}

/** Issues a server certificate for these host names and IP addresses. The first is its subject. */
export function createServerCertificate(
  authority: CertificateWithKey,
  hosts: readonly string[],
  validity: Validity,
  usage: keyof typeof USAGES = "server",
): CertificateWithKey {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const signer = createPrivateKey(authority.key);
  const certificate = signCertificate({
    subject: hosts[0] ?? "",
    issuer: commonName(authority.certificate),
    publicKey,
    signer,
    signerKey: createPublicKey(signer),
    validity,
    extensions: [
      extension("2.5.29.19", sequence(), true),
      extension("2.5.29.15", bits(Uint8Array.of(0x80), 7), true),
      extension("2.5.29.37", sequence(...USAGES[usage])),
      extension("2.5.29.17", sequence(...hosts.map(hostName))),
    ],
  });
  return { certificate, key: pem(privateKey) };
}

interface CertificateOptions {
  readonly subject: string;
  readonly issuer: string;
  readonly publicKey: KeyObject;
  readonly signer: KeyObject;
  readonly signerKey: KeyObject;
  readonly validity: Validity;
  readonly extensions: readonly Buffer[];
}

function signCertificate(parts: CertificateOptions): string {
  const { publicKey, signer, signerKey, validity } = parts;
  const begins = validity.nowMs - SKEW_MS;
  const ends = validity.nowMs + validity.days * DAY_MS;
  const own = extension("2.5.29.14", octets(keyId(publicKey)));
  const signers = extension("2.5.29.35", sequence(der(0x80, keyId(signerKey))));
  const body = sequence(
    der(0xa0, integer(Uint8Array.of(2))),
    integer(Buffer.concat([Uint8Array.of(1), randomBytes(15)])),
    ECDSA_SHA256,
    distinguishedName(parts.issuer),
    sequence(time(begins), time(ends)),
    distinguishedName(parts.subject),
    publicKey.export({ format: "der", type: "spki" }),
    der(0xa3, sequence(own, signers, ...parts.extensions)),
  );
  const whole = sequence(body, ECDSA_SHA256, bits(sign("sha256", body, signer)));
  return new X509Certificate(whole).toString();
}

function extension(id: string, value: Uint8Array, critical = false): Buffer {
  return sequence(oid(id), ...(critical ? [DER_TRUE] : []), octets(value));
}

function distinguishedName(name: string): Buffer {
  return sequence(set(sequence(oid("2.5.4.3"), utf8(name))));
}

function commonName(certificate: string): string {
  return new X509Certificate(certificate).subject.replace(/^CN=/, "");
}

function hostName(host: string): Buffer {
  return isIP(host) === 0 ? der(0x82, Buffer.from(host)) : der(0x87, addressBytes(host));
}

function addressBytes(address: string): Uint8Array {
  if (isIP(address) === 4) return Uint8Array.from(address.split(".").map(Number));
  // The URL parser normalizes every IPv6 notation to groups of hex digits.
  const [head = "", tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split("::");
  const groups = (text: string) => (text === "" ? [] : text.split(":"));
  const [first, last] = [groups(head), groups(tail ?? "")];
  const zeros = Array.from({ length: 8 - first.length - last.length }, () => "0");
  const all = [...first, ...zeros, ...last].map((group) => group.padStart(4, "0"));
  return Buffer.from(all.join(""), "hex");
}

function keyId(key: KeyObject): Uint8Array {
  return createHash("sha256")
    .update(key.export({ format: "der", type: "spki" }))
    .digest()
    .subarray(0, 20);
}

function pem(key: KeyObject): string {
  return key.export({ format: "pem", type: "pkcs8" }).toString();
}
