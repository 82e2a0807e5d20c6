import { expect, it } from "vitest";
import { CHECK_ANNOTATION, healthCheck } from "./health-check.ts";
import { strictCheck } from "./strict-check.ts";

it("reads a TCP check, an HTTP check, and none", () => {
  expect(healthCheck({ [CHECK_ANNOTATION]: "tcp" })).toEqual({ kind: "tcp" });
  expect(healthCheck({ [CHECK_ANNOTATION]: "http:/up?a=1" })).toEqual({
    kind: "http",
    path: "/up?a=1",
  });
  expect(healthCheck({})).toBeUndefined();
});

it.each([
  ["tcp:8008", { kind: "tcp", port: 8008 }],
  ["http:8008/primary", { kind: "http", port: 8008, path: "/primary" }],
  ["https:/", { kind: "https", path: "/" }],
  ["https:8443/up", { kind: "https", port: 8443, path: "/up" }],
])("reads %s", (text, check) => {
  expect(healthCheck({ [CHECK_ANNOTATION]: text })).toStrictEqual(check);
});

it.each([
  "",
  "udp",
  "http",
  "http:up",
  "http://example.org/",
  "https://example.org/",
  "tcp:",
  "tcp:0",
  "tcp:8008/up",
  "http:8008",
  "http:65536/up",
  "http:8008//example.org/",
  "http:example.org:80/",
  "http:/a b",
  "http:/a\r\nb",
  "http:/é",
  "http:/#a",
  `http:/${"a".repeat(256)}`,
])("refuses %j", (text) => {
  expect(() => healthCheck({ [CHECK_ANNOTATION]: text })).toThrow(CHECK_ANNOTATION);
  expect(strictCheck({ [CHECK_ANNOTATION]: text })).toMatchObject([{ code: "check" }]);
});

it("names the right key for a misspelt one, and for one with the other prefix", () => {
  for (const key of ["endpoint.ringwall.io/chek", "endpoint.aether.io/check"])
    expect(strictCheck({ [key]: "tcp" })[0]?.message).toContain(`use ${CHECK_ANNOTATION}`);
});
