import { X509Certificate } from "node:crypto";
import { AsnConvert } from "@peculiar/asn1-schema";
import { AttributeValue, Certificate } from "@peculiar/asn1-x509";
import { describe, expect, it } from "vitest";
import { createAuthority, createServerCertificate } from "./certificate.ts";

const validity = { nowMs: Date.UTC(2030, 0, 1), days: 100 };
const authority = createAuthority("Test authority", validity);

describe("a server's certificate", () => {
  it("is signed by its authority and by no other", () => {
    const server = new X509Certificate(
      createServerCertificate(authority, ["nats"], validity).certificate,
    );
    const issuer = new X509Certificate(authority.certificate);
    expect(server.verify(issuer.publicKey)).toBe(true);
    expect(server.checkIssued(issuer)).toBe(true);
    const other = new X509Certificate(createAuthority("Test authority", validity).certificate);
    expect(server.verify(other.publicKey)).toBe(false);
  });

  it("names every host and address, and is valid from a day before issue until it expires", () => {
    const hosts = [
      "nats",
      "nats.example",
      "127.0.0.1",
      "::1",
      "fd00::1:2",
      "2001:db8::",
      "::ffff:10.0.0.1",
    ];
    const server = new X509Certificate(
      createServerCertificate(authority, hosts, validity).certificate,
    );
    expect(["nats", "nats.example"].map((host) => server.checkHost(host))).toEqual(
      hosts.slice(0, 2),
    );
    expect(hosts.slice(2).map((address) => server.checkIP(address))).toEqual(hosts.slice(2));
    expect(server.checkHost("other")).toBeUndefined();
    expect(server.ca).toBe(false);
    expect(Date.parse(server.validFrom)).toBe(Date.UTC(2029, 11, 31));
    expect(Date.parse(server.validTo)).toBe(Date.UTC(2030, 3, 11));
  });

  it("cites its authority's name byte for byte, whatever the string type", () => {
    const parsed = AsnConvert.parse(new X509Certificate(authority.certificate).raw, Certificate);
    const { subject } = parsed.tbsCertificate;
    for (const attribute of subject.flat())
      attribute.value = new AttributeValue({ printableString: "Test authority" });
    const certificate = new X509Certificate(Buffer.from(AsnConvert.serialize(parsed))).toString();
    const issued = createServerCertificate({ ...authority, certificate }, ["nats"], validity);
    const { raw } = new X509Certificate(issued.certificate);
    expect(raw.toString("hex")).toContain(
      Buffer.from(AsnConvert.serialize(subject)).toString("hex"),
    );
  });

  it("may expire after 2050, which needs a different time encoding", () => {
    const { certificate } = createAuthority("Old", { ...validity, days: 365 * 40 });
    expect(new Date(new X509Certificate(certificate).validTo).getUTCFullYear()).toBe(2069);
  });
});
