import { describe, expect, it } from "vitest";
import { natsUrl, parseAddress, parseCluster } from "./address.ts";

describe("parseAddress", () => {
  it.each([
    ["Ringwall.example.com", "nats://ringwall.example.com:4222"],
    ["10.0.0.5:5000", "nats://10.0.0.5:5000"],
    ["nats://server:4223", "nats://server:4223"],
    ["fd00::5", "nats://[fd00::5]:4222"],
    ["tls://[fd00::5]:5000", "nats://[fd00::5]:5000"],
  ])("reads %s", (text, url) => {
    expect(natsUrl([parseAddress(text)])).toBe(url);
  });

  it.each([
    ["", "is not a host name"],
    ["..", "is not a host name"],
    ["a/b", "is not a host name"],
    ["a,b", "is not a host name"],
    ["https://a", "is not a host name"],
    ["10.0.0.256", "is not a host name"],
    ["0.0.0.0", "hosts cannot connect"],
    ["a:443", "port 443 is outside"],
    ["a:65000", "port 65000 is outside"],
  ])("rejects %j", (text, message) => {
    expect(() => parseAddress(text)).toThrow(message);
  });
});

describe("parseCluster", () => {
  it("accepts three servers on one host with different ports", () => {
    expect(parseCluster("a:4222,a:4223,a:4224").map(({ port }) => port)).toEqual([
      4222, 4223, 4224,
    ]);
  });

  it.each([
    ["a,b", "needs 3 servers, not 2"],
    ["a,b,A", "would use a:4222"],
    ["a,b,a:6222", "would use a:6222"],
  ])("rejects %s", (text, message) => {
    expect(() => parseCluster(text)).toThrow(message);
  });
});
