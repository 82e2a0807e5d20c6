import { createHash, createPrivateKey, sign } from "node:crypto";
import { fromJsonString } from "@bufbuild/protobuf";
import { KeyPair, matches, requiresSignature, roles } from "@ringwall/keys";
import { bodyDigest, bodyDigestBytes, encodeManifest } from "@ringwall/rendered";
import {
  CALLS,
  type CallName,
  fromHex,
  requestBytes,
  subjects,
  toHex,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { partitionOf, signRequest } from "@ringwall/wire/node";
import { describe, expect, it } from "vitest";
import { readPage } from "../../support/docs/pages.ts";

const PAGE = readPage("docs/contributing/protocol.md");

/** Returns a reader for the lines of the block that is marked `vector=NAME`. */
function vector(name: string): (label: string) => string {
  const block = PAGE.split(`vector=${name}\n`)[1]?.split("```")[0] ?? "";
  return (label) => {
    const value = new RegExp(`^${label}  +(.+)$`, "m").exec(block)?.[1];
    if (value === undefined) throw new Error(`the vector ${name} has no line "${label}"`);
    return value;
  };
}

function sha256(...parts: readonly Uint8Array[]): Buffer {
  return createHash("sha256").update(Buffer.concat(parts)).digest();
}

function decodeBase32(text: string): Buffer {
  const digits = [...text].map((letter) => "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".indexOf(letter));
  const bits = digits.map((digit) => digit.toString(2).padStart(5, "0")).join("");
  return Buffer.from((bits.match(/.{8}/g) ?? []).map((byte) => Number.parseInt(byte, 2)));
}

describe("the signature on the protocol page", () => {
  const line = vector("signature");

  it("follows from the page's steps, without Ringwall's code", () => {
    const signed = Buffer.concat([
      Buffer.of(0xff),
      Buffer.from(`${line("subject")}\n${line("time")}\n`, "ascii"),
      sha256(Buffer.from(line("payload"), "hex")),
    ]);
    expect(signed.toString("hex")).toBe(line("signed"));
    const d = decodeBase32(line("seed")).subarray(2, 34).toString("base64url");
    const x = decodeBase32(line("public key")).subarray(1, 33).toString("base64url");
    const key = createPrivateKey({ format: "jwk", key: { kty: "OKP", crv: "Ed25519", d, x } });
    const signature = sign(null, signed, key).toString("base64url");
    expect(`JWT ${line("time")} ${signature}`).toBe(line("Rw-Auth"));
  });

  it("is the one that the product makes", () => {
    const key = KeyPair.fromSeed(line("seed"));
    const subject = subjects().api("agent.revoke", partitionOf("web-1"));
    const payload = requestBytes("agent.revoke", { id: "web-1" });
    const header = signRequest({ token: "JWT", key }, { subject, payload, atMs: +line("time") });
    expect([key.publicKey, subject, toHex(payload), header]).toEqual(
      ["public key", "subject", "payload", "Rw-Auth"].map(line),
    );
  });
});

describe("the digest on the protocol page", () => {
  const line = vector("digest");

  it("follows from the page's steps, without Ringwall's code", () => {
    const peerSet = Buffer.from("\x0a\x0b10.0.0.7/32");
    expect(sha256(Buffer.of(1), peerSet).toString("hex")).toBe(line("peers"));
    expect(line("manifest")).toContain(line("peers"));
    const manifest = Buffer.from(line("manifest"), "hex");
    expect(sha256(Buffer.of(3), manifest).toString("hex")).toBe(line("digest"));
  });

  it("is the one that the product computes, as hex and as bytes", () => {
    const policy = fromJsonString(WorkloadPolicySchema, line("policy"));
    expect(toHex(encodeManifest(policy))).toBe(line("manifest"));
    expect(bodyDigest(policy)).toBe(line("digest"));
    expect(bodyDigestBytes(policy)).toEqual(fromHex(line("digest")));
  });
});

it("the protocol page has each operation's messages, least role and need for a signature", () => {
  const row = /^\| `([a-z.-]+)(\.PARTITION)?` \| `(\w+)` \| `(\w+)` \| (\w+) \| (\w+) \|$/gm;
  const rows = [...PAGE.matchAll(row)];
  expect(rows.length).toBeGreaterThan(10);
  const people = ["monitor", "viewer", "observer", "author", "operator", "admin"] as const;
  for (const [, name = "", partition, ...documented] of rows) {
    const { request, response } = CALLS[name as CallName]; // An unknown name fails the test.
    const operation = partition === undefined ? name : `${name}.0`;
    const role = people.find((each) =>
      roles("rw")[each].publish.some((pattern) => matches(pattern, `rw.api.${operation}`)),
    );
    const signed = requiresSignature(operation) ? "yes" : "no";
    expect(documented, name).toEqual([request.name, response.name, role, signed]);
  }
});
