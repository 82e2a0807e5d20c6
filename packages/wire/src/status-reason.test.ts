import { expect, it } from "vitest";
import { encodeReason, StatusReason } from "./index.ts";

const { DUPLICATE, OTHER, UNSPECIFIED } = StatusReason;

it.each([
  [DUPLICATE, "10.0.0.9", DUPLICATE, "10.0.0.9", "copied: refusing a second agent at 10.0.0.9"],
  [OTHER, "not rendered yet", OTHER, "", "not rendered yet"],
  [OTHER, "", UNSPECIFIED, "", ""],
])("encodes the reason %i with the text %j", (given, text, reason, cause, detail) => {
  expect(encodeReason(given, text)).toEqual({ reason, cause, detail });
});
