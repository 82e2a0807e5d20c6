import dns from "dns-packet";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MAX_OPEN_QUESTIONS, MAX_TCP_CONNECTIONS } from "../limits.ts";
import { Exchanges } from "./exchanges.ts";

const NAME = "api.example.com";
const SYN = 2;
const a = (data, name = NAME) => ({ type: data.includes(":") ? "AAAA" : "A", name, data, ttl: 5 });
const cname = (name, data) => ({ type: "CNAME", name, data, ttl: 9 });
const query = ({ id = 7, name = NAME, type = "A" } = {}) => ({ id, questions: [{ name, type }] });
const response = (answers, asked?) => ({ ...query(asked), type: "response", answers });
const addressesIn = (answers) =>
  answers.flatMap(({ addresses }) => addresses.map(({ address }) => address));

/** Builds an IP packet between a client and a resolver. With `sequence` it is a TCP segment. */
function packet(
  sender,
  payload,
  { port = 40_000, client = 2, isV6 = false, sequence, flags = 0 } = {},
) {
  const isTcp = sequence !== undefined;
  const ip = Buffer.alloc(isV6 ? 40 : 20);
  const header = Buffer.alloc(isTcp ? 20 : 8);
  const [own, other] = sender === "client" ? [0, 1] : [1, 0];
  const lastBytes = isV6 ? [23, 39] : [15, 19];
  ip[0] = isV6 ? 0x60 : 0x45;
  ip[isV6 ? 6 : 9] = isTcp ? 6 : 17;
  ip[lastBytes[own]] = client;
  ip[lastBytes[other]] = 53;
  header.writeUInt16BE(port, 2 * own);
  header.writeUInt16BE(53, 2 * other);
  if (isTcp) {
    header.writeUInt32BE(sequence >>> 0, 4);
    header.set([0x50, flags], 12);
  } else {
    header.writeUInt16BE(8 + payload.length, 4);
  }
  return Buffer.concat([ip, header, Buffer.from(payload)]);
}

function afterQuery(options?) {
  const exchanges = new Exchanges();
  exchanges.query(packet("client", dns.encode(query()), options), 0);
  return exchanges;
}

const answerTo = (message) => afterQuery().answer(packet("resolver", dns.encode(message)), 1);
const GOOD = dns.encode(response([a("192.0.2.1")]));

describe("over UDP", () => {
  it.each([false, true])("takes one answer for each question (IPv6: %s)", (isV6) => {
    const exchanges = afterQuery({ isV6 });
    const answer = packet("resolver", GOOD, { isV6 });
    expect(addressesIn(exchanges.answer(answer, 1))).toEqual(["192.0.2.1"]);
    expect(exchanges.answer(answer, 2)).toEqual([]);
    expect(exchanges.counts).toEqual({ answers: 1, unsolicited: 1, malformed: 0 });
  });

  it.each([
    { id: 8 },
    { name: "www.example.com" },
    { type: "AAAA" },
    { port: 40_001 },
    { client: 3 },
    { now: 10_001 },
  ])("ignores an answer with %j", (change) => {
    const message = dns.encode(response([a("192.0.2.1", change.name)], change));
    expect(afterQuery().answer(packet("resolver", message, change), change.now ?? 1)).toEqual([]);
  });

  it("follows aliases in any order and case, and ignores other records", () => {
    const answers = [
      a("192.0.2.1", "C.example"),
      a("192.0.2.2", "other.example"),
      cname("b.example", "c.example"),
      cname("API.example.com", "B.example"),
    ];
    expect(answerTo({ ...response(answers), additionals: [a("192.0.2.3", "c.example")] })).toEqual([
      {
        name: NAME,
        aliases: ["b.example", "c.example"].map((target) => ({ target, ttlMs: 9000 })),
        addresses: [{ address: "192.0.2.1", ttlMs: 5000 }],
      },
    ]);
  });

  it("takes the addresses that come with an SRV answer, but only within the service's domain", () => {
    const asked = { name: "_api._tcp.example.com", type: "SRV" };
    const srv = (target) => ({ ...asked, data: { target, port: 80 } });
    const message = {
      ...response([srv("node.example.com"), srv("bank.example.net")], asked),
      additionals: [
        a("192.0.2.1", "node.example.com"),
        a("192.0.2.2", "bank.example.net"),
        a("192.0.2.3"),
      ],
    };
    const exchanges = new Exchanges();
    exchanges.query(packet("client", dns.encode(query(asked))), 0);
    const [{ addresses, targets }] = exchanges.answer(packet("resolver", dns.encode(message)), 1);
    expect(addresses).toEqual([]);
    expect(targets.map((each) => [each.name, ...addressesIn([each])])).toEqual([
      ["node.example.com", "192.0.2.1"],
      ["bank.example.net"],
    ]);
  });

  it("ignores a loop of aliases, and an error", () => {
    expect(answerTo(response([cname(NAME, "b"), cname("b", NAME), a("192.0.2.1")]))).toEqual([]);
    expect(answerTo({ ...response([a("192.0.2.1")]), flags: 3 })).toEqual([]);
  });

  it("keeps only remote unicast addresses", () => {
    const ignored =
      "0.0.0.0 127.0.0.1 169.254.0.9 224.0.0.1 255.255.255.255 :: ::1 ::ffff:a00:1 fe80::1 ff02::1".split(
        " ",
      );
    const kept = [
      "10.0.0.1",
      "2001:db8::1",
      "64:ff9b::c000:201",
      "2001:db8:0:0:1::",
      "fd00:0:1::5",
    ];
    expect(addressesIn(answerTo(response([...ignored, ...kept].map((each) => a(each)))))).toEqual(
      kept,
    );
  });

  it("does not read a label with a dot as two labels", () => {
    const asked = { name: "api-example.com" };
    const withDot = (message) => dns.encode(message).map((byte) => (byte === 0x2d ? 0x2e : byte));
    const exchanges = new Exchanges();
    exchanges.query(packet("client", withDot(query(asked))), 0);
    expect(
      exchanges.answer(
        packet("resolver", withDot(response([a("192.0.2.1", asked.name)], asked))),
        1,
      ),
    ).toEqual([]);
  });

  it("ignores every prefix of an answer, and then takes the whole", () => {
    const exchanges = afterQuery();
    for (const length of GOOD.keys())
      expect(exchanges.answer(packet("resolver", GOOD.subarray(0, length)), 1)).toEqual([]);
    expect(exchanges.answer(packet("resolver", GOOD), 1)).toHaveLength(1);
  });

  it("forgets the oldest question at the limit", () => {
    const exchanges = afterQuery();
    for (let port = 0; port < MAX_OPEN_QUESTIONS; port++)
      exchanges.query(packet("client", dns.encode(query()), { port }), 0);
    expect(exchanges.answer(packet("resolver", GOOD), 1)).toEqual([]);
    expect(exchanges.answer(packet("resolver", GOOD, { port: 0 }), 1)).toHaveLength(1);
  });

  it("reports no other name for a damaged packet", async () => {
    const message = dns.encode(
      response([cname(NAME, "b"), a("192.0.2.1", "b"), a("2001:db8::1", "b")]),
    );
    const edits = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 6 });
    const property = fc.property(edits, fc.boolean(), fc.nat(600), (changes, isV6, length) => {
      const bytes = packet("resolver", message, { isV6 }).subarray(0, length);
      for (const [at, value] of changes) bytes[at % bytes.length] = value;
      const exchanges = afterQuery({ isV6 });
      exchanges.query(bytes, 0);
      return exchanges.answer(bytes, 1).every(({ name }) => name === NAME);
    });
    await fc.assert(property, { numRuns: 5000 });
  });
});

describe("over TCP", () => {
  const many = Array.from({ length: 200 }, (_, index) => `192.0.2.${index}`);
  const queries = Buffer.concat([1, 2].map((id) => dns.streamEncode(query({ id }))));
  const answers = Buffer.concat(
    [1, 2].map((id) =>
      dns.streamEncode(
        response(
          many.map((each) => a(each)),
          { id },
        ),
      ),
    ),
  );
  const accept = (exchanges, options) =>
    exchanges.answer(packet("resolver", [], { flags: SYN, sequence: -1, ...options }), 0);
  const deliver = (exchanges) => exchanges.answer(packet("resolver", answers, { sequence: 0 }), 1);

  it("joins segments that overlap, repeat, overtake each other and wrap around", async () => {
    const starts = Array.from({ length: 15 }, (_, index) => (index % 13) * 1000);
    const property = fc.property(
      fc.shuffledSubarray(starts, { minLength: 15 }),
      fc.integer({ min: -20_000, max: 9 }),
      (order, first) => {
        const exchanges = new Exchanges();
        accept(exchanges, { sequence: first - 1 });
        for (const [sequence, byte] of queries.entries())
          exchanges.query(packet("client", [byte], { sequence }), 0);
        const found = order.flatMap((start) =>
          exchanges.answer(
            packet("resolver", answers.subarray(start, start + 1100), { sequence: first + start }),
            1,
          ),
        );
        expect(addressesIn(found)).toEqual([...many, ...many]);
      },
    );
    await fc.assert(property);
  });

  it("takes queries from a SYN, but no answer before the handshake", () => {
    const exchanges = new Exchanges();
    exchanges.query(packet("client", queries, { sequence: 5, flags: SYN }), 0);
    expect(deliver(exchanges)).toEqual([]);
    accept(exchanges, {});
    expect(deliver(exchanges)).toHaveLength(2);
  });

  it("resets a connection whose start it has missed, unless it has too many to follow", () => {
    const exchanges = new Exchanges();
    const segment = packet("resolver", answers, { sequence: 0 });
    expect(exchanges.resetFor(segment, 0)).toHaveLength(40);
    accept(exchanges, {});
    expect(exchanges.resetFor(segment, 0)).toBeUndefined();
    for (let port = 0; port < MAX_TCP_CONNECTIONS; port++) accept(exchanges, { port });
    expect(exchanges.resetFor(segment, 1)).toBeUndefined();
    expect(exchanges.resetFor(segment, 60_000)).toHaveLength(40);
  });

  it.each([
    ["open", 0, 0],
    ["closed", 1, 2],
  ])("counts only open connections towards the limit: %s", (_, flags, expected) => {
    const exchanges = new Exchanges();
    accept(exchanges, {});
    exchanges.query(packet("client", queries, { sequence: 0 }), 0);
    for (let port = 0; port < MAX_TCP_CONNECTIONS; port++) {
      accept(exchanges, { port });
      exchanges.answer(packet("resolver", [], { port, sequence: 0, flags }), 0);
    }
    expect(deliver(exchanges)).toHaveLength(expected);
  });
});
