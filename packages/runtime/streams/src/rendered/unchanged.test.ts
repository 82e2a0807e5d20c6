import { create } from "@bufbuild/protobuf";
import { type Inputs, InputsSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { UnchangedLog } from "./unchanged.ts";

function inputs(commit: number, revision = 1): Inputs {
  const id = new Uint8Array(32).fill(commit);
  const place = { generation: 1n, configSequence: BigInt(commit), commitId: id };
  return create(InputsSchema, { ...place, registryRevision: BigInt(revision) });
}

function taken(log: UnchangedLog, payload: Uint8Array, sequence: number): UnchangedLog {
  log.apply({ subject: "", sequence, timeUnixMs: 0, headers: {}, payload });
  return log;
}

describe("UnchangedLog", () => {
  it("returns the inputs up to which a partition's last batch is still current", () => {
    const first = new UnchangedLog().encodeRecord(
      inputs(5),
      new Map([
        [0, inputs(3)],
        [1, inputs(4)],
      ]),
    );
    const log = taken(new UnchangedLog(), first, 7);
    expect(log.sequence).toBe(7);
    expect(log.upTo(0, inputs(3))).toEqual(inputs(5));
    expect(log.upTo(1, inputs(4))).toEqual(inputs(5));
    expect(log.upTo(2, inputs(4))).toBeUndefined();
  });

  it("returns nothing for a batch with different inputs, as after a stream loss", () => {
    const log = taken(
      new UnchangedLog(),
      new UnchangedLog().encodeRecord(inputs(5), new Map([[0, inputs(3)]])),
      1,
    );
    expect(log.upTo(0, inputs(3, 2))).toBeUndefined();
    expect(log.upTo(0, undefined)).toBeUndefined();
  });

  it("keeps other renderers' entries and never moves backwards", () => {
    const log = taken(
      new UnchangedLog(),
      new UnchangedLog().encodeRecord(
        inputs(5),
        new Map([
          [0, inputs(3)],
          [1, inputs(3)],
        ]),
      ),
      1,
    );
    taken(log, log.encodeRecord(inputs(4), new Map([[0, inputs(3)]])), 2);
    taken(log, log.encodeRecord(inputs(6), new Map([[1, inputs(3)]])), 3);
    expect([0, 1].map((partition) => log.upTo(partition, inputs(3)))).toEqual([
      inputs(5),
      inputs(6),
    ]);
    expect(log.named).toHaveLength(2);
  });
});
