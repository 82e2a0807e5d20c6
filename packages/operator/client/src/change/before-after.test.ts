import { OperatorError } from "@ringwall/basics";
import { describe, expect, it } from "vitest";
import { apiFailure, type Operator } from "../operator.ts";
import { Comparison } from "./before-after.ts";

const PATH = "policy/inventory/web/inventory.yaml";
const files = [{ layer: "core", path: PATH, sha256: new Uint8Array(32), size: 1 }];
const NO_CHANGE = { base: { files }, puts: [], removals: [] };

/** An operator whose downloads fail. */
function failingWith(error: OperatorError): Operator {
  return { call: () => Promise.reject(error) } as unknown as Operator;
}

describe("Comparison", () => {
  it("lists a file that the blob store does not have as lost", async () => {
    const missing = apiFailure("config.get-blob", {
      $typeName: "ringwall.v1.ApiError",
      code: "not_found",
      message: "not stored",
    });
    expect((await new Comparison(failingWith(missing), NO_CHANGE).documents()).lost).toEqual([
      `core/${PATH}`,
    ]);
  });

  it.each(["denied", "interrupted", "transport"] as const)(
    "fails if a download ends with %s",
    async (code) => {
      const error = new OperatorError(code, "no download");
      await expect(new Comparison(failingWith(error), NO_CHANGE).documents()).rejects.toBe(error);
    },
  );
});
