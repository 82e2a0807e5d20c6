import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Inputs, InputsSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { copyInputs } from "./detached-copy.ts";

const INPUTS = {
  generation: 1n,
  configSequence: 2n,
  commitId: new Uint8Array(32).fill(3),
  registryRevision: 4n,
  registryTimeUnixMs: 5n,
  registryTakeover: { partition: 1, revision: 3n, id: 6 },
  wideSets: new Uint8Array(32).fill(7),
};

const OTHERS: Readonly<Record<string, unknown>> = {
  commitId: new Uint8Array(32),
  wideSets: new Uint8Array(32),
  registryTakeover: { ...INPUTS.registryTakeover, id: 9 },
};

function read(init: Partial<typeof INPUTS>): Inputs {
  return fromBinary(InputsSchema, toBinary(InputsSchema, create(InputsSchema, init)));
}

describe("copyInputs", () => {
  it("interns equal inputs as one copy that does not retain the source buffer", () => {
    const kept = copyInputs(read(INPUTS));
    expect(kept).toEqual(create(InputsSchema, INPUTS));
    expect(kept?.commitId.buffer.byteLength).toBe(32);
    expect(copyInputs(read(INPUTS))).toBe(kept);
  });

  it("distinguishes inputs by each of their fields", () => {
    expect(Object.keys(INPUTS).sort()).toEqual(
      InputsSchema.fields.map(({ localName }) => localName).sort(),
    );
    for (const name of Object.keys(INPUTS)) {
      copyInputs(read(INPUTS));
      const other = read({ ...INPUTS, [name]: OTHERS[name] ?? 9n });
      expect(copyInputs(other)).toEqual(other);
    }
  });

  it("returns undefined for missing inputs", () => {
    expect(copyInputs(undefined)).toBeUndefined();
  });
});
