import { formatAlwaysAccept, parseAlwaysAccept, parseAlwaysSend } from "@ringwall/nftables";
import { describe, expect, it } from "vitest";
import { parseFleetFile } from "./fleet-file.ts";

describe("parseFleetFile", () => {
  it("parses a workload's id, addresses and state directory", () => {
    const [first] = parseFleetFile([
      { workload: "web-1", addresses: ["10.0.0.1"], services: ["shop/web"], stateDir: "/s" },
    ]);
    expect(first).toMatchObject({ workload: "web-1", addresses: ["10.0.0.1"], stateDir: "/s" });
  });

  it("reports all validation errors at once", () => {
    const parse = () => parseFleetFile([{ workload: "Web", labels: {} }, { workload: "a" }, 7]);
    expect(parse).toThrow('workload: "Web"');
    expect(parse).toThrow("labels: unknown key");
    expect(parse).toThrow("[2]: is not an object");
  });

  it("refuses a duplicate workload", () => {
    expect(() => parseFleetFile([{ workload: "a" }, { workload: "a" }])).toThrow(
      '"a" is listed twice',
    );
  });
});

describe("parseAlwaysAccept", () => {
  it("reads entries separated by commas and lines", () => {
    const ports = parseAlwaysAccept("tcp/22, udp/68 # rescue, not 23/tcp\r\n\ntcp/9100\n");
    expect(formatAlwaysAccept(ports)).toBe("tcp/22,udp/68,tcp/9100");
  });

  it("reads both orders, ranges, whole protocols and ICMP types", () => {
    const ports = parseAlwaysAccept("22/tcp,sctp/10-20,VRRP,ip-89,ip-50,icmp/echo-request");
    expect(ports[0]).toEqual({ protocol: "tcp", port: 22 });
    expect(formatAlwaysAccept(ports)).toBe("tcp/22,sctp/10-20,vrrp,ip-89,esp,icmp/echo-request");
  });

  it("reads always-send entries, among which no-dns is no traffic", () => {
    const lists = ["", "udp/123", "no-dns,udp/123"].map((text) =>
      formatAlwaysAccept(parseAlwaysSend(text)),
    );
    expect(lists).toEqual(["", "udp/123", "udp/123"]);
  });

  it.each(["22", "tcp/0", "tcp/65536", "tcp/0-9", "icmp/nope", "gre/1", "ip-6"])(
    "refuses %s",
    (entry) => {
      expect(() => parseAlwaysAccept(entry)).toThrow(entry);
    },
  );
});
