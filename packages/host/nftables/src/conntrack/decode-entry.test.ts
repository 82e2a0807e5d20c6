import { createHash } from "node:crypto";
import { encodeAttribute, encodeNetfilterMessage, encodeNumbers } from "@ringwall/netlink";
import { expect, it } from "vitest";
import {
  ADDRESSES,
  ENTRY,
  MESSAGE,
  PROTOCOL,
  PROTOCOL_INFO,
  TCP_INFO,
  TUPLE,
} from "./attributes.ts";
import { decodeEntry } from "./decode-entry.ts";
import { encodeDeletion } from "./requests.ts";

const SEED = Number(process.env.RINGWALL_SEED ?? 1);
const ROUNDS = 20_000;

/** Returns a TCP entry whose addresses consist of the bytes 1 and 2. */
function sample(addressBytes: 4 | 16): Buffer {
  const first = addressBytes === 4 ? ADDRESSES.source4 : ADDRESSES.source6;
  const tuple = (from: number, to: number) => [
    encodeAttribute(TUPLE.addresses, [
      encodeAttribute(first, Buffer.alloc(addressBytes, from)),
      encodeAttribute(first + 1, Buffer.alloc(addressBytes, to)),
    ]),
    encodeAttribute(TUPLE.protocol, [
      encodeAttribute(PROTOCOL.number, Buffer.of(6)),
      encodeAttribute(PROTOCOL.sourcePort, Buffer.of(0, from)),
      encodeAttribute(PROTOCOL.destinationPort, Buffer.of(0, to)),
    ]),
  ];
  const state = encodeAttribute(TCP_INFO.state, Buffer.of(3));
  return encodeNetfilterMessage({ type: MESSAGE.entry }, [
    encodeAttribute(ENTRY.original, tuple(1, 2)),
    encodeAttribute(ENTRY.reply, tuple(2, 1)),
    encodeAttribute(ENTRY.status, encodeNumbers(14)),
    encodeAttribute(ENTRY.protocolInfo, [encodeAttribute(PROTOCOL_INFO.tcp, [state])]),
    encodeAttribute(ENTRY.labels, encodeNumbers(0, 0, 0, 0x0200_0000)),
    encodeAttribute(ENTRY.zone, Buffer.of(1, 0)),
    encodeAttribute(ENTRY.id, encodeNumbers(0xffff_fffe)),
    encodeAttribute(999, Buffer.of(1)),
  ]);
}

it("decodes an entry, and skips an attribute that it does not know", () => {
  expect(decodeEntry(sample(4))).toEqual({
    protocol: 6,
    original: { source: "1.1.1.1", sourcePort: 1, destination: "2.2.2.2", destinationPort: 2 },
    reply: { source: "2.2.2.2", sourcePort: 2, destination: "1.1.1.1", destinationPort: 1 },
    icmp: undefined,
    status: 14,
    tcpState: 3,
    labels: 2,
    zone: 256,
    id: 0xffff_fffe,
  });
});

it(`any bytes give an error, or an entry that can be deleted (seed ${SEED})`, () => {
  const outcomes = { entries: 0, errors: 0 };
  const samples = [sample(4), sample(16)] as const;
  const expected = samples.map(decodeEntry);
  for (let round = 0; round < ROUNDS; round += 1) {
    const random = createHash("shake256", { outputLength: 256 })
      .update(`${SEED} ${round}`)
      .digest();
    const [kind = 0, changes = 0, length = 0] = random;
    let message: Buffer = Buffer.from(samples[round % 2 === 0 ? 0 : 1]);
    for (let at = 0; at <= changes % 4; at += 1) {
      // Small values are likely to be valid types and lengths.
      const value = random.readUInt8(8 + at) % (kind & 8 ? 32 : 256);
      message[random.readUInt16LE(16 + 2 * at) % message.length] = value;
    }
    if (kind % 8 === 0) message = message.subarray(0, length);
    if (kind % 8 === 1)
      message = Buffer.concat([message.subarray(0, 20 + 4 * (changes % 8)), random]);
    let entry: ReturnType<typeof decodeEntry>;
    try {
      entry = decodeEntry(message);
    } catch (thrown) {
      expect(thrown, `round ${round}`).toMatchObject({ name: "RangeError" });
      outcomes.errors += 1;
      continue;
    }
    encodeDeletion(entry);
    outcomes.entries += 1;
  }
  expect(Math.min(outcomes.entries, outcomes.errors)).toBeGreaterThan(ROUNDS / 10);
  expect(samples.map(decodeEntry)).toEqual(expected);
});
