import { encodeAttribute as attribute, encodeMessage, HEADER_BYTES } from "@ringwall/netlink";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { partOf } from "../events/network-events.ts";
import { ADDRESS_DUMP } from "./address-messages.ts";
import { FAMILY, encodeWords as words } from "./dump.ts";
import { decodeLink } from "./link-messages.ts";
import { forwardingDump, NEIGHBOUR_DUMP } from "./neighbour-messages.ts";
import { NEXT_HOP_DUMP } from "./next-hop-messages.ts";
import { routeDump } from "./route-messages.ts";

const IPV4 = Buffer.of(10, 0, 0, 1);
const IPV6 = Buffer.from("fd000000000000000000000000000001", "hex");

function link(kind: string, data: Buffer[]): Buffer {
  const port = [attribute(4, "bridge"), attribute(5, [attribute(4, Buffer.of(1))])];
  const info = attribute(18, [attribute(1, kind), attribute(2, data), ...port]);
  const rest = [attribute(3, "x0"), attribute(10, words(2)), attribute(30, words(1))];
  return encodeMessage(16, 0, [words(0, 7, 0x1_0001, 0), info, ...rest]);
}

const HOP = Buffer.concat([words(16, 7), attribute(5, IPV4)]);
const ROUTE = encodeMessage(24, 0, [
  Buffer.of(FAMILY.ipv4, 32, 0, 0, 254, 3, 0, 1, 0, 0, 0, 0),
  attribute(1, IPV4),
  attribute(9, Buffer.concat([HOP, HOP])),
]);
const ADDRESS = encodeMessage(20, 0, [
  Buffer.of(FAMILY.ipv6, 64, 0, 0),
  words(7),
  attribute(1, IPV6),
]);
const NEIGHBOUR = encodeMessage(28, 0, [
  words(FAMILY.ipv4, 7, 0x80),
  attribute(1, IPV4),
  attribute(2, Buffer.alloc(6, 2)),
]);

it.each([
  ["geneve", [attribute(7, IPV6), attribute(5, Buffer.of(0x17, 0xc1))], "fd00::1", 6081],
  ["vxlan", [attribute(2, Buffer.of(239, 1, 1, 1))], undefined, undefined],
  ["ipip", [attribute(3, Buffer.alloc(4))], undefined, undefined],
  ["sit", [attribute(3, IPV4)], "10.0.0.1", undefined],
  ["ip6gre", [attribute(7, IPV6)], "fd00::1", undefined],
  ["constructor", [attribute(3, IPV4)], undefined, undefined],
])(
  "decodes the remote end and the port of a link of the kind %s",
  (kind, data, remote, udpPort) => {
    expect(decodeLink(link(kind, data))).toMatchObject({ kind, remote, udpPort });
  },
);

it.each<[string, Buffer, (message: Buffer) => unknown]>([
  ["bridge", link("bridge", [attribute(46, words(1, 1)), attribute(36, Buffer.of(1))]), decodeLink],
  ["tunnel", link("vxlan", [attribute(2, IPV4), attribute(15, Buffer.of(1, 2))]), decodeLink],
  ["address", ADDRESS, ADDRESS_DUMP.decode],
  ["route", ROUTE, routeDump("ipv4", "all").decode],
  [
    "next hop",
    encodeMessage(104, 0, [
      words(2, 0),
      attribute(1, words(3)),
      attribute(2, words(1, 0)),
      attribute(6, IPV4),
    ]),
    NEXT_HOP_DUMP.decode,
  ],
  ["neighbour", NEIGHBOUR, NEIGHBOUR_DUMP.decode],
  ["forwarding entry", NEIGHBOUR, forwardingDump(7).decode],
  ["event", NEIGHBOUR, partOf],
])("decodes a damaged %s, or throws a RangeError", async (_, valid, decode) => {
  expect(decode(valid)).not.toEqual([]);
  const position = fc.integer({ min: HEADER_BYTES, max: valid.length - 1 });
  const edits = fc.array(fc.tuple(position, fc.oneof(fc.nat(20), fc.nat(255))), { maxLength: 4 });
  const property = fc.property(edits, fc.option(position, { freq: 2 }), (changes, end) => {
    const damaged = Buffer.from(valid);
    for (const [at, byte] of changes) damaged[at] = byte;
    try {
      decode(damaged.subarray(0, end ?? undefined));
    } catch (thrown) {
      if (!(thrown instanceof RangeError)) throw thrown;
    }
  });
  await fc.assert(property, { numRuns: 3000, seed: Number(process.env.RINGWALL_TEST_SEED ?? 1) });
});
