import { describe, expect, it } from "vitest";
import { locateInRepo } from "./file-location.ts";

describe("locateInRepo", () => {
  it("reads layer and path from a declared repo's layout", () => {
    expect(locateInRepo("/r/gateways/shop/resources/policy/service/ssh/service.yaml")).toEqual({
      layer: "core",
      path: "policy/service/ssh/service.yaml",
    });
    expect(
      locateInRepo("/r/gateways/shop/modes/prod/resources/policy/service/ssh/service.yaml"),
    ).toEqual({
      layer: "environment",
      environment: "prod",
      path: "policy/service/ssh/service.yaml",
    });
  });

  it("returns undefined for files outside that layout", () => {
    expect(locateInRepo("/r/ruleset.yaml")).toBeUndefined();
    expect(locateInRepo("/r/gateways/shop/manifest.yaml")).toBeUndefined();
  });
});
