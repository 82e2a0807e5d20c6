import { expect, it } from "vitest";
import {
  isDomainPattern,
  matchesDomain,
  normalizeDomain,
  patternsOfDomain,
} from "./domain-names.ts";
import { isInterfacePattern, matchesInterface } from "./interface-names.ts";

it("ignores ASCII case and a final dot, and folds nothing else", () => {
  expect(normalizeDomain("API.Example.com.")).toBe("api.example.com");
  expect(isDomainPattern(normalizeDomain("\u212a.example.com"))).toBe(false);
});

it.each(["db", "*.com", "_acme.example.com", "1.example.com", "xn--bcher-kva.example"])(
  "accepts the domain %s",
  (text) => {
    expect(isDomainPattern(text)).toBe(true);
  },
);

it.each([
  "",
  "*",
  "*.",
  "a.*.b",
  "*a.b",
  "a..b",
  "-a.b",
  "a.b\n",
  "10.0.0.1",
  "a".repeat(64),
  `${"a.".repeat(127)}a`,
])("refuses the domain %j", (text) => {
  expect(isDomainPattern(text)).toBe(false);
});

it.each([
  ["a.example.com", true],
  ["a.b.example.com", true],
  ["example.com", false],
  ["badexample.com", false],
  ["a.example.com.example.net", false],
])("matches %s with *.example.com: %s", (name, expected) => {
  expect(matchesDomain("*.example.com", name)).toBe(expected);
  expect(patternsOfDomain(name).includes("*.example.com")).toBe(expected);
});

it.each(["", "*", "..", "a*b", "eth0:1", 'a"b', "wg0\n", "a".repeat(16)])(
  "refuses the interface %j",
  (text) => {
    expect(isInterfacePattern(text)).toBe(false);
  },
);

it("matches interfaces by name or prefix", () => {
  const matching = (pattern) =>
    ["wg", "wg0", "wg01", "xwg0"].filter((name) => matchesInterface(pattern, name));
  expect(matching("wg0")).toEqual(["wg0"]);
  expect(matching("wg*")).toEqual(["wg", "wg0", "wg01"]);
});
