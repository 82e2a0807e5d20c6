import { subtractPrefixes } from "@ringwall/policy";
import { expect, it } from "vitest";
import { countPrefixes } from "./count-prefixes.ts";

it.each([
  ["10.0.0.0/8", "10.0.0.0/9 10.128.0.0/9 10.0.0.0/24 10.0.1.0/24 10.0.0.7/32 10.200.3.4/30"],
  ["2001:db8::/32", "2001:db8::1/128 2001:db8::/128 2001:db8:8000::/33 2001:db8:ffff::/64"],
])("counts what every combination of exceptions leaves of %s", (cidr, list) => {
  const holes = list.split(" ");
  for (let mask = 0; mask < 2 ** holes.length; mask += 1) {
    const except = holes.filter((_, at) => (mask >> at) & 1);
    const { length } = subtractPrefixes([cidr], except);
    expect(countPrefixes({ cidr, except }), except.join()).toBe(length);
  }
});
