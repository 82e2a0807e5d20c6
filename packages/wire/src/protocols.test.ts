import { describe, expect, it } from "vitest";
import {
  formatProtocolPorts,
  ICMP_TYPE_NAMES,
  ipProtocolNumber,
  isKnownProtocol,
  Protocol,
  parseIcmpType,
  parseProtocol,
  parseProtocolPorts,
  protocolName,
  protocolOfIpNumber,
} from "./index.ts";

describe("protocols", () => {
  it("gives every IP protocol number one wire value and a name that parses back", () => {
    for (let ipNumber = 0; ipNumber <= 255; ipNumber++) {
      const protocol = protocolOfIpNumber(ipNumber);
      expect(ipProtocolNumber(protocol, ipNumber === 58 ? 6 : 4)).toBe(ipNumber);
      expect(parseProtocol(protocolName(protocol))).toBe(protocol);
      const needsName = [1, 6, 17, 58, 132].includes(ipNumber);
      expect(parseProtocol(String(ipNumber))).toBe(needsName ? undefined : 1000 + ipNumber);
      expect(isKnownProtocol((1000 + ipNumber) as Protocol)).toBe(!needsName);
    }
  });

  it("names protocols by their IANA numbers", () => {
    const names = [47, 50, 51, 89, 112, 132].map((each) => protocolName(protocolOfIpNumber(each)));
    expect(names).toEqual(["gre", "esp", "ah", "ip-89", "vrrp", "sctp"]);
    expect(ipProtocolNumber(Protocol.ANY, 4)).toBeUndefined();
  });

  it("maps an ICMP type name to its number in each IP version", () => {
    expect(parseIcmpType("Echo-Request")).toEqual({ icmpTypes: [8], icmpv6Types: [128] });
    expect(parseIcmpType("8")).toEqual({ icmpTypes: [8], icmpv6Types: [8] });
    expect(parseIcmpType("v6-128")).toEqual({ icmpTypes: [], icmpv6Types: [128] });
  });
});

describe("parseProtocolPorts", () => {
  const reformatted = (text: string) => {
    const parsed = parseProtocolPorts(text);
    return typeof parsed === "string" ? parsed : formatProtocolPorts(parsed, "protocol-first");
  };

  it.each([
    ["tcp/22", "tcp/22"],
    ["22/TCP", "tcp/22"],
    ["6000-6010/sctp", "sctp/6000-6010"],
    ["udp", "udp"],
    ["47", "gre"],
    ["89", "ip-89"],
    ["any", "any"],
    ["icmp/42", "icmp/42"],
    ["icmp/v4-8", "icmp/v4-8"],
    ...ICMP_TYPE_NAMES.map((name) => [`icmp/${name}`, `icmp/${name}`]),
  ])("reads %s as %s", (text, expected) => {
    expect(reformatted(text)).toEqual([expected]);
  });

  it.each([
    ["6", /write protocol 6 as tcp/],
    ["256", /unknown protocol/],
    ["", /unknown protocol/],
    ["gre/1", /has no ports/],
    ["tcp/", /not a port/],
    ["tcp/65536", /not a port/],
    ["tcp/9-8", /not a port/],
    ["icmp/256", /ICMP type/],
    ["tcp/1/2", /more than one slash/],
  ])("refuses %j", (text, message) => {
    expect(parseProtocolPorts(text)).toMatch(message);
  });
});
