import { create } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import { GetTreeResponseSchema, Layer } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { readBeforeAfter } from "./before-after.ts";
import { apiFailure, type Operator } from "./operator.ts";

const PATH = "policy/inventory/web/inventory.yaml";
const NO_CHANGE = { puts: [], removals: [] };

/** An operator whose live tree has one file, and whose download of that file fails. */
function failingWith(error: OperatorError): Operator {
  const files = [{ layer: Layer.CORE, path: PATH, sha256: new Uint8Array(32) }];
  const call = async (verb: string) => {
    if (verb === "config.tree") return create(GetTreeResponseSchema, { files });
    if (verb === "workload.list") return { workloads: [], refused: [] };
    throw error;
  };
  return { call } as unknown as Operator;
}

describe("readBeforeAfter", () => {
  it("lists a file that the blob store does not have as lost", async () => {
    const missing = apiFailure("config.get-blob", {
      $typeName: "ringwall.v1.ApiError",
      code: "not_found",
      message: "not stored",
    });
    expect((await readBeforeAfter(failingWith(missing), NO_CHANGE)).lost).toEqual([`core/${PATH}`]);
  });

  it.each(["denied", "interrupted", "transport"] as const)(
    "fails if a download ends with %s",
    async (code) => {
      const error = new OperatorError(code, "no download");
      await expect(readBeforeAfter(failingWith(error), NO_CHANGE)).rejects.toBe(error);
    },
  );
});
