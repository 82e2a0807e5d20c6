import { partitionOf, readChain } from "@ringwall/streams";
import { describe, expect, it } from "vitest";
import { instance, type WriterInstance } from "../testing/writer-instance.ts";

const IDS = Array.from({ length: 1000 }, (_, index) => `web-${index}`);
const ID = IDS.find((id) => partitionOf(id) === 7) ?? "";

function settled(...args: Parameters<typeof instance>): WriterInstance {
  const writer = instance(...args);
  writer.settle();
  return writer;
}

/** Returns the chain after the writer has rewritten the OWNER key, as it does after a removal. */
function chainAfterRemoval(writer: WriterInstance): number[] {
  writer.report(ID, "web");
  writer.settle();
  writer.submit(ID, { kind: "deregister" });
  writer.settle();
  return readChain(writer.owner(), writer.stream.sequence).map(({ revision }) => revision);
}

describe("a partition's chain of takeovers", () => {
  it("keeps the takeover of another instance that wrote in between", () => {
    const first = settled();
    settled(first.stream, "two");
    first.fold();
    expect(chainAfterRemoval(first)).toEqual([1, 2]);
    expect(new Set(first.owner().takeoverIds).size).toBe(2);
  });

  it("grows with the first write after a reconnect", () => {
    const writer = settled();
    writer.writer.reconnected();
    writer.settle();
    expect(chainAfterRemoval(writer)).toEqual([1, 2]);
  });

  it("keeps the last 64", () => {
    let writer = settled();
    for (let count = 1; count < 70; count += 1) writer = settled(writer.stream, `r${count}`);
    expect(chainAfterRemoval(writer)).toEqual(Array.from({ length: 64 }, (_, at) => 7 + at));
  });
});
