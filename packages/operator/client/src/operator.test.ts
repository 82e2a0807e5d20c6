import { create } from "@bufbuild/protobuf";
import { ApiErrorSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { apiFailure } from "./operator.ts";

function failure(verb: string, code: string) {
  return apiFailure(
    verb,
    create(ApiErrorSchema, { code, message: "workload nope has no version" }),
  );
}

describe("apiFailure", () => {
  it("suggests listing the workloads when one is not found", () => {
    const error = failure("policy.get", "not_found");
    expect(error.message).toBe("policy.get: workload nope has no version");
    expect(error.details.hint).toContain("ringwall get workloads");
    expect(error.code).toBe("refused");
  });

  it("gives only hints that fit the operation and the error", () => {
    expect(failure("config.blob", "not_found").details.hint).toBeUndefined();
    expect(failure("policy.get", "unavailable").details.hint).toContain("ringwall status");
  });

  it("recognizes a full store by its field, not by its message", () => {
    const hintOf = (fields: { message?: string; isStoreFull?: boolean }) =>
      apiFailure("config.commit", create(ApiErrorSchema, { code: "unavailable", ...fields }))
        .details.hint;
    expect(hintOf({ isStoreFull: true })).toContain("raise the storage limit");
    expect(hintOf({ message: "the store is full" })).toContain("which service is missing");
  });
});
