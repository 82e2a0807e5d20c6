import {
  formatIp,
  type IpGroups,
  isDomainName,
  normalizeDomain,
  parseIp,
} from "@ringwall/addresses";
import dns from "dns-packet";
import { MAX_CNAME_STEPS, MAX_SRV_TARGETS } from "../limits.ts";
import type { Answer } from "./answer.ts";

const HEADER_BYTES = 12;
const MAX_QUESTION_BYTES = 259;
const OPCODE = 0x7800;
const RESPONSE_CODE = 0xf;
const ADDRESS_QUESTIONS: readonly string[] = ["A", "AAAA", "CNAME", "ANY", "SRV"];
/** The longest time for which RFC 8767 lets a client cache a record. */
const MAX_TTL_S = 7 * 24 * 3600;

export interface Question {
  readonly id: number;
  readonly name: string;
  readonly type: string;
  readonly isResponse: boolean;
}

/** Decodes a message's question, but none of its records. `other` is a question that opens nothing. */
export function readQuestion(message: Buffer): Question | "other" | "malformed" {
  if (message.length < HEADER_BYTES) return "malformed";
  if (message.readUInt16BE(4) !== 1 || (message.readUInt16BE(2) & OPCODE) !== 0) return "other";
  const head = Buffer.from(message.subarray(0, HEADER_BYTES + MAX_QUESTION_BYTES));
  const decoded = decode(head.fill(0, 6, HEADER_BYTES));
  const question = decoded?.questions?.[0];
  if (decoded === undefined || question === undefined) return "malformed";
  const name = normalizeDomain(question.name);
  if (question.class !== "IN" || !ADDRESS_QUESTIONS.includes(question.type)) return "other";
  if (!isDomainName(name) || !hasLabels(head, name)) return "other";
  return {
    id: decoded.id ?? 0,
    name,
    type: question.type,
    isResponse: decoded.type === "response",
  };
}

/** The library joins labels with dots, so a label with a dot could pose as a name in another zone. */
function hasLabels(message: Buffer, name: string): boolean {
  let at = HEADER_BYTES;
  for (const { length } of name.split(".")) {
    if (message[at] !== length) return false;
    at += length + 1;
  }
  return true;
}

/** Follows the CNAME records from `name` to its addresses or SRV targets, and ignores all other records. */
export function readAnswer(message: Buffer, name: string): Answer | "other" | "malformed" {
  const flags = message.readUInt16BE(2);
  if ((flags & RESPONSE_CODE) !== 0) return "other";
  const decoded = decode(message);
  // The library reads past the end of a short address record without an error.
  if (decoded === undefined || dns.decode.bytes !== message.length) {
    return (flags & dns.TRUNCATED_RESPONSE) === 0 ? "malformed" : "other";
  }
  const records = addressRecords(decoded.answers);
  const aliasOf = (alias: string) =>
    records.find(({ owner, type }) => type === "CNAME" && owner === alias);
  const aliases: Answer["aliases"][number][] = [];
  let target = name;
  for (let alias = aliasOf(name); alias !== undefined; alias = aliasOf(target)) {
    if (aliases.length === MAX_CNAME_STEPS) return "malformed";
    target = normalizeDomain(alias.data);
    aliases.push({ target, ttlMs: alias.ttlMs });
  }
  const services = (decoded.answers ?? []).flatMap((record) =>
    record.type === "SRV" && normalizeDomain(record.name) === target
      ? normalizeDomain(record.data.target)
      : [],
  );
  const answer = { name, aliases, addresses: addressesOf(target, records) };
  if (services.length === 0) return answer;
  const domain = target.replace(/^(_[^.]*\.)+/, "");
  const additional = addressRecords(decoded.additionals);
  const targets = [...new Set(services)].slice(0, MAX_SRV_TARGETS).map((each) => ({
    name: each,
    aliases: [],
    addresses: `.${each}`.endsWith(`.${domain}`) ? addressesOf(each, additional) : [],
  }));
  return { ...answer, targets };
}

interface AddressRecord {
  readonly owner: string;
  readonly type: "A" | "AAAA" | "CNAME";
  readonly data: string;
  readonly ttlMs: number;
}

function addressRecords(section: readonly dns.Answer[] = []): AddressRecord[] {
  return section.flatMap((record) =>
    (record.type === "A" || record.type === "AAAA" || record.type === "CNAME") &&
    record.class === "IN"
      ? {
          owner: normalizeDomain(record.name),
          type: record.type,
          data: record.data,
          ttlMs: toTtlMs(record.ttl),
        }
      : [],
  );
}

function addressesOf(name: string, records: readonly AddressRecord[]): Answer["addresses"] {
  return records.flatMap(({ owner, data, ttlMs }) => {
    const groups = owner === name ? parseIp(data) : undefined;
    return groups !== undefined && isRemoteUnicast(groups)
      ? { address: formatIp(groups), ttlMs }
      : [];
  });
}

function decode(message: Buffer): dns.DecodedPacket | undefined {
  try {
    return dns.decode(message);
  } catch {
    return undefined;
  }
}

/** A TTL with the highest bit set counts as 0 (RFC 2181 §8). */
function toTtlMs(ttl = 0): number {
  return ttl >= 2 ** 31 ? 0 : 1000 * Math.min(ttl, MAX_TTL_S);
}

/** False for unspecified, loopback, link-local, multicast, broadcast and IPv4-mapped addresses. */
function isRemoteUnicast(groups: IpGroups): boolean {
  const [first = 0] = groups;
  const octet = first >> 8;
  if (octet === 0xff) return false;
  if (groups.length === 8) return first !== 0 && (first & 0xffc0) !== 0xfe80;
  return octet !== 0 && octet !== 127 && first !== 0xa9fe && octet >> 4 !== 0xe;
}
