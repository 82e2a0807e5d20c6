import { describe, expect, it } from "vitest";
import { formatAlwaysAccept, parseAlwaysAccept } from "./always-accept.ts";
import { parseFleetFile } from "./fleet-file.ts";
import { parseAnnotations } from "./inventory.ts";

describe("parseAnnotations", () => {
  it("reads a JSON object of strings", () => {
    expect(parseAnnotations('{"a/b": "1"}')).toEqual({ "a/b": "1" });
  });

  it("reads the lines of the downward API", () => {
    const text = '# comment\nendpoint.aether.io/port="8080"\nbare=x=y\n\nq="a\\"b"\n';
    expect(parseAnnotations(text)).toEqual({
      "endpoint.aether.io/port": "8080",
      bare: "x=y",
      q: 'a"b',
    });
  });

  it.each(["no equals sign", 'a="open', '{"a": 1}', "{broken"])("refuses %s", (text) => {
    expect(() => parseAnnotations(text)).toThrow();
  });

  it("refuses more than 256 KiB and reports the size and the limit", () => {
    expect(() => parseAnnotations("#".repeat(262_145))).toThrow(
      "262145 bytes; the limit is 262144",
    );
  });
});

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
    const ports = parseAlwaysAccept("tcp/22, udp/68 # rescue\n\ntcp/9100\n");
    expect(formatAlwaysAccept(ports)).toBe("tcp/22,udp/68,tcp/9100");
  });

  it.each(["22", "tcp/0", "tcp/65536", "icmp/1"])("refuses %s", (entry) => {
    expect(() => parseAlwaysAccept(entry)).toThrow(entry);
  });
});
