import { expect, it } from "vitest";
import { decodeReason, encodeReason, StatusReason } from "./index.ts";

const { DUPLICATE, OTHER, UNSPECIFIED } = StatusReason;

it.each([
  [DUPLICATE, "10.0.0.9", DUPLICATE, "10.0.0.9", "copied: refusing a second agent at 10.0.0.9"],
  [OTHER, "not rendered yet", OTHER, "", "not rendered yet"],
  [OTHER, "", UNSPECIFIED, "", ""],
])("encodes the reason %i with the text %j", (given, text, reason, cause, detail) => {
  expect(encodeReason(given, text)).toEqual({ reason, cause, detail });
});

it("decodes a missing or unknown reason as OTHER, whatever the sentence says", () => {
  const copied = { reason: DUPLICATE, cause: "10.0.0.9" };
  expect(decodeReason(copied)).toEqual(copied);
  for (const status of [undefined, { reason: 99 as StatusReason }, { detail: "parked: by nft" }])
    expect(decodeReason(status)).toEqual({ reason: OTHER, cause: "" });
});
