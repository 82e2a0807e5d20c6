import { expect, it } from "vitest";
import { requireContainer } from "./container.ts";

it("--in-container is refused outside a container", () => {
  expect(() => requireContainer(() => false)).toThrow(expect.objectContaining({ code: "usage" }));
});

it.each(["/.dockerenv", "/run/.containerenv"])("--in-container is accepted with %s", (marker) => {
  expect(() => requireContainer((path) => path === marker)).not.toThrow();
});
