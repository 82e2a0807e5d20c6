import { readFileSync, writeFileSync } from "node:fs";
import { writeHeapSnapshot } from "node:v8";
import { STREAMS } from "@ringwall/streams";
import type { SimBus } from "@ringwall/testkit";
import { bytesByRetainer } from "../../support/heap/retainers.ts";

/** Writes the heap and the streams' sizes to files. Kept in memory, they would count as growth. */
export function saveFootprint(bus: SimBus, path: string): void {
  writeHeapSnapshot(`${path}.heapsnapshot`);
  const streams = STREAMS.map((name) => {
    let bytes = 0;
    for (const { subject, payload } of bus.stream(name).records)
      bytes += subject.length + payload.length;
    return [`stream ${name}`, bytes];
  });
  writeFileSync(`${path}.json`, JSON.stringify(streams));
}

/** Returns the saved bytes by place: `Class.#field` in the heap, or `stream NAME`. */
export function readFootprint(path: string): ReadonlyMap<string, number> {
  const read = (extension: string) => JSON.parse(readFileSync(`${path}.${extension}`, "utf8"));
  return new Map([...bytesByRetainer(read("heapsnapshot")), ...read("json")]);
}
