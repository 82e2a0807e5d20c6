import { encodeMessage, HEADER_BYTES } from "@ringwall/netlink";
import { expect, it } from "vitest";
import { dumpFrom, encodeWords } from "./dump.ts";

/** Dumps from a socket that answers with these attempts, of which only the one at `completeAt` is complete. */
async function dumpOf(attempts: readonly number[][], completeAt?: number) {
  let count = 0;
  const dump = async (_: Buffer, visit: (message: Buffer) => void) => {
    for (const item of attempts[count] ?? []) visit(encodeMessage(16, 0, [encodeWords(item)]));
    return count++ === completeAt;
  };
  const decode = (message: Buffer) => [message.readUInt32LE(HEADER_BYTES)];
  const request = Buffer.alloc(0);
  const items = await dumpFrom({ dump }, { request, type: 16, decode, keyOf: (item) => item });
  return { items, count };
}

it("repeats an interrupted dump, and returns only the complete one", async () => {
  expect(
    await dumpOf(
      [
        [1, 2],
        [2, 3],
      ],
      1,
    ),
  ).toEqual({ items: [2, 3], count: 2 });
});

it("returns each item that it has seen once, if every attempt is interrupted", async () => {
  expect(await dumpOf([[1, 2], [2, 3], [3, 3], [4]])).toEqual({ items: [1, 2, 3], count: 3 });
});
