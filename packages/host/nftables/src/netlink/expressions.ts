/** Compiles a typed rule to the kernel's expressions, as nft 1.0 does in a table of the family `inet`. */
import { encodeAttribute, encodeNumbers } from "@ringwall/netlink";
import { L4, PORT_L4 } from "../rules/l4-protocol.ts";
import type { Family, PortRange, Rule, Term, Verdict } from "../table/rule.ts";
import { DATA, KEY_TYPE, LIST_ITEM, VERDICT_CODE } from "./messages.ts";

const REGISTER = { verdict: 0, data: 1 } as const;
const OPERATOR = { equal: 0, unequal: 1, below: 2, atMost: 3, atLeast: 5 } as const;
const META_KEY = { mark: 3, family: 15, protocol: 16, time: 30 } as const;
const CT_KEY = { state: 0, direction: 1, status: 2, labels: 13 } as const;
const HEADER = { network: 1, transport: 2 } as const;
const INVERTED_LOOKUP = 1;
const RANGE_UNEQUAL = 1;
const TO_NETWORK_ORDER = 1;
/** From linux/netfilter/nf_conntrack_common.h. */
const CT_BITS = { confirmed: 0x8, establishedOrRelated: 0x6 } as const;
const LABEL_BYTES = 16;
const DESTINATION_PORT = "th dport";

const FAMILY = {
  ip: { number: 2, saddr: 12, daddr: 16, bytes: 4, icmp: L4.icmp, icmpKey: KEY_TYPE.icmpType },
  ip6: {
    number: 10,
    saddr: 8,
    daddr: 24,
    bytes: 16,
    icmp: L4["ipv6-icmp"],
    icmpKey: KEY_TYPE.icmpv6Type,
  },
} as const;

/** The name of a new anonymous set. The kernel replaces `%d` with a free number. */
export const ANONYMOUS_SET = "__set%d";

/** Adds an anonymous set to the batch, and returns its id there. */
export type AddList = (keyType: number, keys: readonly Buffer[]) => number;

/** False if only nft can compile the rule. */
export function hasExpressions({ terms }: Rule): boolean {
  return terms.every((term) => {
    if (term.kind === "port") return term.field === DESTINATION_PORT;
    if (term.kind !== "ports") return term.kind !== "text";
    return term.ranges.length === 1 || term.ranges.every(({ start, end }) => start === end);
  });
}

/** Returns the expressions of a rule for which `hasExpressions` holds. */
export function encodeExpressions({ terms }: Rule, addList: AddList): Buffer[] {
  let knownFamily: Family | undefined;
  const requireFamily = (family: Family): Buffer[] => {
    if (family === knownFamily) return [];
    knownFamily = family;
    return matchMeta(META_KEY.family, FAMILY[family].number);
  };
  const matchAny = (keyType: number, keys: readonly Buffer[]): Buffer =>
    keys.length === 1 && keys[0]
      ? compare(OPERATOR.equal, keys[0])
      : lookUp(ANONYMOUS_SET, number(4, addList(keyType, keys)));
  return terms.flatMap((term): Buffer[] => {
    switch (term.kind) {
      case "address": {
        const { bytes, [term.field]: offset } = FAMILY[term.family];
        const flags = term.isNegated ? [number(5, INVERTED_LOOKUP)] : [];
        const address = loadPayload(HEADER.network, offset, bytes);
        return [...requireFamily(term.family), address, lookUp(term.set, ...flags)];
      }
      case "protocol":
        return matchMeta(META_KEY.protocol, term.number);
      case "ports": {
        const [only, ...more] = term.ranges;
        const starts = term.ranges.map(({ start }) => encodePort(start));
        const match =
          only && more.length === 0 ? matchRange(only) : [matchAny(KEY_TYPE.port, starts)];
        return [...matchMeta(META_KEY.protocol, PORT_L4[term.protocol]), loadPort(), ...match];
      }
      case "port":
        return [loadPort(), ...(term.isNegated ? [exclude(term.range)] : matchRange(term.range))];
      case "icmp": {
        const family = term.name === "icmp" ? "ip" : "ip6";
        const { icmp, icmpKey } = FAMILY[family];
        const types = term.types.map((type) => Buffer.of(type));
        return [
          ...requireFamily(family),
          ...matchMeta(META_KEY.protocol, icmp),
          loadPayload(HEADER.transport, 0, 1),
          matchAny(icmpKey, types),
        ];
      }
      case "connection":
        return matchConnection(term.is);
      case "label":
        return matchBits(CT_KEY.labels, encodeLabel(term.bit), OPERATOR.unequal);
      case "set label":
        return [
          expression("immediate", number(1, REGISTER.data), value(2, encodeLabel(term.bit))),
          expression("ct", number(2, CT_KEY.labels), number(4, REGISTER.data)),
        ];
      case "before":
        return matchTimeBefore(term.unixS);
      case "member": {
        const constant = maskBits(Buffer.alloc(4), encodeHostOrder(term.key));
        return [loadMeta(META_KEY.mark), constant, lookUp(term.set)];
      }
      case "counter":
        return [expression("counter")];
      case "text":
        throw new RangeError(`only nft can compile "${term.text}"`);
      default:
        return [expression("immediate", number(1, REGISTER.verdict), encodeVerdict(2, term))];
    }
  });
}

/** Encodes a verdict as the attribute `type` of an expression or of a map's element. */
export function encodeVerdict(type: number, verdict: Verdict): Buffer {
  const code = number(1, VERDICT_CODE[verdict.kind] >>> 0);
  const chain = "chain" in verdict ? [encodeAttribute(2, verdict.chain)] : [];
  return encodeAttribute(type, [encodeAttribute(DATA.verdict, [code, ...chain])]);
}

/** Encodes a number that the kernel keeps in the host's byte order. */
export function encodeHostOrder(bits: number): Buffer {
  return encodeNumbers(bits).reverse();
}

function matchConnection(state: Extract<Term, { kind: "connection" }>["is"]): Buffer[] {
  if (state === "unconfirmed")
    return matchBits(CT_KEY.status, encodeHostOrder(CT_BITS.confirmed), OPERATOR.equal);
  if (state === "established")
    return matchBits(CT_KEY.state, encodeHostOrder(CT_BITS.establishedOrRelated), OPERATOR.unequal);
  const direction = Buffer.of(state === "reply" ? 1 : 0);
  return [loadConntrack(CT_KEY.direction), compare(OPERATOR.equal, direction)];
}

/** Compares some bits of a conntrack value with zero. */
function matchBits(key: number, mask: Buffer, operator: number): Buffer[] {
  const zero = Buffer.alloc(mask.length);
  return [loadConntrack(key), maskBits(mask, zero), compare(operator, zero)];
}

function maskBits(mask: Buffer, flipped: Buffer): Buffer {
  const registers = [number(1, REGISTER.data), number(2, REGISTER.data)];
  return expression(
    "bitwise",
    ...registers,
    number(3, mask.length),
    value(4, mask),
    value(5, flipped),
  );
}

/** The kernel compares bytes, so the nanoseconds must be big-endian. */
function matchTimeBefore(unixS: number): Buffer[] {
  const limit = Buffer.alloc(8);
  limit.writeBigUInt64BE(BigInt(unixS) * 1_000_000_000n);
  const registers = [number(1, REGISTER.data), number(2, REGISTER.data)];
  const sizes = [number(4, limit.length), number(5, limit.length)];
  return [
    loadMeta(META_KEY.time),
    expression("byteorder", ...registers, number(3, TO_NETWORK_ORDER), ...sizes),
    compare(OPERATOR.below, limit),
  ];
}

function matchMeta(key: number, byte: number): Buffer[] {
  return [loadMeta(key), compare(OPERATOR.equal, Buffer.of(byte))];
}

function loadMeta(key: number): Buffer {
  return expression("meta", number(1, REGISTER.data), number(2, key));
}

function matchRange({ start, end }: PortRange): Buffer[] {
  if (start === end) return [compare(OPERATOR.equal, encodePort(start))];
  return [compare(OPERATOR.atLeast, encodePort(start)), compare(OPERATOR.atMost, encodePort(end))];
}

function exclude({ start, end }: PortRange): Buffer {
  if (start === end) return compare(OPERATOR.unequal, encodePort(start));
  const bounds = [value(3, encodePort(start)), value(4, encodePort(end))];
  return expression("range", number(1, REGISTER.data), number(2, RANGE_UNEQUAL), ...bounds);
}

function loadConntrack(key: number): Buffer {
  return expression("ct", number(1, REGISTER.data), number(2, key));
}

function loadPort(): Buffer {
  return loadPayload(HEADER.transport, 2, 2);
}

function loadPayload(header: number, offset: number, bytes: number): Buffer {
  const place = [number(2, header), number(3, offset), number(4, bytes)];
  return expression("payload", number(1, REGISTER.data), ...place);
}

function lookUp(set: string, ...more: Buffer[]): Buffer {
  return expression("lookup", encodeAttribute(1, set), number(2, REGISTER.data), ...more);
}

function compare(operator: number, bytes: Buffer): Buffer {
  return expression("cmp", number(1, REGISTER.data), number(2, operator), value(3, bytes));
}

function encodePort(port: number): Buffer {
  return Buffer.of(port >> 8, port & 0xff);
}

/** The labels are a bitmap of little-endian words. */
function encodeLabel(bit: number): Buffer {
  const labels = Buffer.alloc(LABEL_BYTES);
  labels[bit >> 3] = 1 << (bit & 7);
  return labels;
}

/** The types of an expression's attributes are those of its `enum nft_NAME_attributes`. */
function expression(name: string, ...attributes: Buffer[]): Buffer {
  return encodeAttribute(LIST_ITEM, [encodeAttribute(1, name), encodeAttribute(2, attributes)]);
}

function number(type: number, bits: number): Buffer {
  return encodeAttribute(type, encodeNumbers(bits));
}

function value(type: number, bytes: Buffer): Buffer {
  return encodeAttribute(type, [encodeAttribute(DATA.value, bytes)]);
}
