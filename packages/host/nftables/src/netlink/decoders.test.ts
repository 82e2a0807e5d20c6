/** Feeds damaged messages to the decoders of nftables. `RINGWALL_TEST_SEED` chooses other damage. */
import {
  encodeAttribute as a,
  encodeAddress,
  encodeNetfilterMessage,
  encodeNumbers,
  splitDatagram,
} from "@ringwall/netlink";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { decodeEvent } from "./events.ts";
import { MESSAGE, parseTableId } from "./messages.ts";
import { TableDump } from "./table-dump.ts";

const seed = Number(process.env.RINGWALL_TEST_SEED ?? 1);
const message = (type: number, ...attributes: Buffer[]) =>
  encodeNetfilterMessage({ type, family: 1 }, [a(1, "t"), ...attributes]);
const counter = [a(1, "counter"), a(2, [a(2, encodeNumbers(0, 7))])];
const element = (address: string, flags: number) =>
  a(1, [
    a(1, [a(1, encodeAddress(address))]),
    a(2, [a(2, [a(1, encodeNumbers(2 ** 32 - 4)), a(2, "c")])]),
    a(3, encodeNumbers(flags)),
    a(6, Buffer.from("\0\x02x\0")),
    a(7, counter),
  ]);
const set = (name: string, flags: number) =>
  message(
    0xa09,
    a(2, name),
    a(3, encodeNumbers(flags)),
    a(4, encodeNumbers(7)),
    a(5, encodeNumbers(4)),
  );

/** The kernel's answer to each dump of a small table. */
const DUMPS = new Map([
  [MESSAGE.getTables, [message(0xa00, a(4, encodeNumbers(0, 1)))]],
  [MESSAGE.getSets, [set("map", 0x8), set("ranges", 0x4), set("__set0", 0x3)]],
  [MESSAGE.getElements, [message(0xa0c, a(3, [element("10.0.0.1", 0), element("10.0.0.9", 1)]))]],
  [MESSAGE.getChains, [message(MESSAGE.newChain, a(3, "c"))]],
  [
    MESSAGE.getRules,
    [
      message(
        0xa06,
        a(2, "c"),
        a(4, [a(1, counter), a(1, [a(1, "lookup"), a(2, [a(1, "__set0")])])]),
      ),
    ],
  ],
]);

const damages = fc.record({
  type: fc.constantFrom(...DUMPS.keys()),
  edits: fc.array(fc.tuple(fc.nat(), fc.oneof(fc.constantFrom(0, 1, 4, 255), fc.nat(255))), {
    minLength: 1,
    maxLength: 4,
  }),
  cut: fc.oneof(fc.constant(0), fc.nat(40)),
});

function damaged(messages: readonly Buffer[], { edits, cut }): Buffer[] {
  const datagram = Buffer.concat(messages);
  for (const [at, value] of edits) datagram[at % datagram.length] = value;
  return splitDatagram(datagram.subarray(0, datagram.length - cut));
}

const read = (answer: (type: number) => Buffer[]) =>
  new TableDump(async (type) => answer(type), "inet t").readTable("full");

it("reads the undamaged table", async () => {
  const live = await read((type) => DUMPS.get(type) ?? []);
  expect(live?.rules).toEqual([{ chain: "c", comment: "", packets: 7n }]);
  expect(live?.members.get("ranges")).toEqual([{ range: ["10.0.0.1", "10.0.0.8"] }]);
});

it(`returns a table or an error for any damaged dump (seed ${seed})`, async () => {
  const outcomes = new Set<string>();
  const property = fc.property(damages, async (damage) => {
    const answer = (type: number) =>
      type === damage.type ? damaged(DUMPS.get(type), damage) : (DUMPS.get(type) ?? []);
    outcomes.add(
      await read(answer).then(
        () => "a table",
        (error) => error.name,
      ),
    );
  });
  await fc.assert(property, { seed, numRuns: 3000 });
  expect([...outcomes].sort()).toEqual(["RangeError", "a table"]);
});

it("takes an unknown message about the table for a change", () => {
  const table = parseTableId("inet t");
  expect(decodeEvent(message(0xaff, a(999, "new")), table)).toEqual({ kind: "changed" });
  expect(decodeEvent(message(0xaff), parseTableId("inet other"))).toBeUndefined();
});
