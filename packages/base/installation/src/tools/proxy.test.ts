import { expect, it } from "vitest";
import { proxyFor } from "./proxy.mjs";

const PROXY = "http://proxy.test:3128";

it.each([
  ["https://a.example.com", {}, undefined],
  ["https://a.example.com", { HTTPS_PROXY: PROXY }, PROXY],
  ["https://a.example.com", { https_proxy: "proxy.test:3128" }, PROXY],
  ["http://a.example.com", { HTTPS_PROXY: PROXY }, undefined],
  ["http://a.example.com", { HTTP_PROXY: PROXY }, PROXY],
])("%s with %j goes through %s", (url, environment, expected) => {
  expect(proxyFor(url, environment)).toBe(expected);
});

it.each([
  ["", "localhost", true],
  ["", "127.0.0.2:6443", true],
  ["", "[::1]", true],
  ["*", "a.example.com", true],
  ["other.test, Example.com", "a.example.com", true],
  ["example.com", "example.com", true],
  ["example.com", "badexample.com", false],
  [".example.com", "example.com", false],
  ["*.example.com", "a.example.com", true],
  ["example.com:6443", "example.com", false],
  ["example.com:443", "example.com", true],
  ["10.0.0.0/8", "10.1.2.3:6443", true],
  ["10.0.0.0/8", "11.1.2.3", false],
  ["10.0.0.0/99,10.0.0.1/x", "10.0.0.1", false],
  ["fd00::/8", "[fd00::1]", true],
  ["[fd00::1]:443", "[fd00::1]", true],
])("NO_PROXY=%j for %s: direct is %s", (exceptions, host, isDirect) => {
  const proxy = proxyFor(`https://${host}`, { HTTPS_PROXY: PROXY, no_proxy: exceptions });
  expect(proxy).toBe(isDirect ? undefined : PROXY);
});
