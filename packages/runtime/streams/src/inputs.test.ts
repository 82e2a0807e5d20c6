import { clone, create } from "@bufbuild/protobuf";
import { InputsSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { sameInputs } from "./inputs.ts";

describe("sameInputs", () => {
  const inputs = create(InputsSchema, { generation: 1n, commitId: Uint8Array.of(1, 2) });

  it("is true for a copy and for two missing values", () => {
    expect(sameInputs(inputs, clone(InputsSchema, inputs))).toBe(true);
    expect([sameInputs(undefined, undefined), sameInputs(inputs, undefined)]).toEqual([
      true,
      false,
    ]);
  });

  // An older service may leave the takeover out.
  const fields = InputsSchema.fields.map(({ localName }) => localName);
  it.each(fields.filter((field) => field !== "registryTakeover"))("compares %s", (field) => {
    const other = field === "commitId" ? Uint8Array.of(1, 3) : 7n;
    expect(sameInputs(inputs, { ...inputs, [field]: other })).toBe(false);
  });
});
