import { expect, it } from "vitest";
import { readDnsOptions } from "./dns-options.ts";

const DEFAULTS = {
  backend: "nftables",
  dnsResolvers: "auto",
  dnsGrace: "10m",
  dnsObserve: "no",
} as const;

it.each([
  ["0s", 0],
  ["10m", 600_000],
  ["1d", 86_400_000],
])("--dns-grace %s is %d ms", (dnsGrace, graceMs) => {
  expect(readDnsOptions({ ...DEFAULTS, dnsGrace })).toMatchObject({ graceMs });
});

it.each(["600", "-1s", "1.5h", "25h"])("--dns-grace %s is refused", (dnsGrace) => {
  expect(() => readDnsOptions({ ...DEFAULTS, dnsGrace })).toThrow("not a duration from 0s to 1d");
});

it("the file backend learns no names, and refuses the options for that", () => {
  const file = { ...DEFAULTS, backend: "file" } as const;
  expect(readDnsOptions(file)).toBeUndefined();
  for (const given of [
    { dnsObserve: "yes" },
    { dnsGrace: "1h" },
    { dnsResolvers: "::1" },
  ] as const) {
    expect(() => readDnsOptions({ ...file, ...given })).toThrow("need --backend nftables");
  }
});
