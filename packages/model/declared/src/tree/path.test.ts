import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { IGNITION } from "../profile/profiles.ts";
import { collectionPath, repoPath } from "./mapping.ts";
import { isRelPath } from "./path.ts";

describe("isRelPath", () => {
  it("refuses a string that cannot be encoded as UTF-8", () => {
    expect(isRelPath("a/\ud800")).toBe(false);
  });
});

describe("repoPath", () => {
  const part = fc.constantFrom(
    "ignition",
    "tag-definition",
    "tag-group",
    "tags",
    "modes",
    "x",
    "é",
  );
  it("is the inverse of collectionPath", async () => {
    await fc.assert(
      fc.property(fc.array(part, { minLength: 4, maxLength: 6 }), (parts) => {
        const path = parts.join("/");
        expect(collectionPath(IGNITION, repoPath(IGNITION, path) ?? "")).toBe(path);
      }),
    );
  });
});
