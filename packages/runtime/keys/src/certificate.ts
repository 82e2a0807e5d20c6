// Creates the two kinds of certificate that Ringwall needs (RFC 5280): a CA, and a server's. The
// library encodes them, and node:crypto signs. Other files load this one with `import()`, because few
// programs create a certificate and the library would slow down the start of all.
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
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";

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
const COMMON_NAME = "2.5.4.3";
const ECDSA_SHA256 = new x509.AlgorithmIdentifier({ algorithm: "1.2.840.10045.4.3.2" });
/** Extended key usages. A server in a cluster both accepts and opens routes. */
const USAGES = {
  server: [x509.id_kp_serverAuth],
  route: [x509.id_kp_serverAuth, x509.id_kp_clientAuth],
};

/** The CA that signs a certificate. */
interface Issuer {
  readonly name: x509.Name;
  readonly key: KeyObject;
}

/** Creates a self-signed CA for server certificates. */
export function createAuthority(name: string, validity: Validity): CertificateWithKey {
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const constraints = new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 });
  return createCertificate(name, validity, [
    extension(x509.id_ce_basicConstraints, constraints, true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(keyCertSign | cRLSign), true),
  ]);
}

/** Issues a server certificate for these host names and IP addresses. The first is its subject. */
export function createServerCertificate(
  authority: CertificateWithKey,
  hosts: readonly string[],
  validity: Validity,
  usage: keyof typeof USAGES = "server",
): CertificateWithKey {
  const extensions = [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints(), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(USAGES[usage])),
    extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(hosts.map(hostName))),
  ];
  // Go finds the CA by comparing the encoded names, so the name is copied with its string types.
  const { raw } = new X509Certificate(authority.certificate);
  const name = AsnConvert.parse(raw, x509.Certificate).tbsCertificate.subject;
  const issuer = { name, key: createPrivateKey(authority.key) };
  return createCertificate(hosts[0] ?? "", validity, extensions, issuer);
}

/** Creates a key and its certificate. Without an issuer, the certificate is self-signed. */
function createCertificate(
  commonName: string,
  { nowMs, days }: Validity,
  extensions: readonly x509.Extension[],
  issuer?: Issuer,
): CertificateWithKey {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const subject = distinguishedName(commonName);
  const signer = issuer ?? { name: subject, key: privateKey };
  const signerId = new x509.AuthorityKeyIdentifier({
    keyIdentifier: new x509.KeyIdentifier(keyId(createPublicKey(signer.key))),
  });
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The first byte keeps the number positive.
    serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
    signature: ECDSA_SHA256,
    issuer: signer.name,
    validity: new x509.Validity({
      notBefore: new Date(nowMs - SKEW_MS),
      notAfter: new Date(nowMs + days * DAY_MS),
    }),
    subject,
    subjectPublicKeyInfo: AsnConvert.parse(encodeKey(publicKey), x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions([
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(keyId(publicKey))),
      extension(x509.id_ce_authorityKeyIdentifier, signerId),
      ...extensions,
    ]),
  });
  const signed = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: ECDSA_SHA256,
    signatureValue: Uint8Array.from(sign("sha256", encode(tbsCertificate), signer.key)).buffer,
  });
  return {
    certificate: new X509Certificate(encode(signed)).toString(),
    key: privateKey.export({ format: "pem", type: "pkcs8" }).toString(),
  };
}

function encode(value: object): Uint8Array {
  return new Uint8Array(AsnConvert.serialize(value));
}

function extension(extnID: string, value: object, critical = false): x509.Extension {
  return new x509.Extension({ extnID, critical, extnValue: new OctetString(encode(value)) });
}

function distinguishedName(commonName: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: commonName });
  const attribute = new x509.AttributeTypeAndValue({ type: COMMON_NAME, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

function hostName(host: string): x509.GeneralName {
  if (isIP(host) === 0) return new x509.GeneralName({ dNSName: host });
  // The library misreads `::ffff:10.0.0.1`. The URL parser rewrites such an address in hex.
  const iPAddress = isIP(host) === 4 ? host : new URL(`http://[${host}]`).hostname.slice(1, -1);
  return new x509.GeneralName({ iPAddress });
}

/** Stored CAs have ids made this way, and OpenSSL refuses a certificate that cites another. */
function keyId(key: KeyObject): Uint8Array {
  return createHash("sha256").update(encodeKey(key)).digest().subarray(0, 20);
}

function encodeKey(key: KeyObject): Uint8Array {
  return key.export({ format: "der", type: "spki" });
}
