import { describe, expect, it } from "vitest";
import { inventoryReport } from "../inventory.ts";
import { createAnnotationsReader, parseAnnotations } from "./annotations-file.ts";

const LINES = '# ours\n[shop/db] # port=1\nport="5432"\n\n[ shop/api ]\nport=8080\n';
const JSON_TEXT = '{"shop/db": {"port": "5432"},\n"shop/api": {"port": "8080"}}';
const serviceAnnotations = [
  { service: "shop/db", annotations: { port: "5432" } },
  { service: "shop/api", annotations: { port: "8080" } },
];

describe("an annotations file", () => {
  it("can be a JSON object of strings", () => {
    expect(parseAnnotations('{"a/b": "1"}')).toEqual({ annotations: { "a/b": "1" } });
  });

  it("can have the lines of the downward API", () => {
    const text = '# comment\nendpoint.aether.io/port="8080"\nbare=x=y\n\nq="a\\"b"\n[k]=[v]';
    expect(parseAnnotations(text)).toEqual({
      annotations: { "endpoint.aether.io/port": "8080", bare: "x=y", q: 'a"b', "[k]": "[v]" },
    });
  });

  describe.each([LINES, JSON_TEXT])("can describe each service: %j", (text) => {
    it.each([
      ["UTF-8", Buffer.from(text)],
      ["a BOM and CRLF", Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`)],
      ["CR", Buffer.from(text.replaceAll("\n", "\r"))],
      ["UTF-16", Buffer.from(`\ufeff${text}`, "utf16le")],
      ["Latin-1", Buffer.from(text.replace("ours", "café"), "latin1")],
    ])("in %s", (_, bytes) => {
      expect(createAnnotationsReader()(bytes)).toEqual({ serviceAnnotations });
    });
  });

  it.each(["[__proto__]\n__proto__=x", '{"__proto__": {"__proto__": "x"}}'])(
    "treats __proto__ as an ordinary key: %j",
    (text) => {
      expect(JSON.stringify(parseAnnotations(text).serviceAnnotations)).toBe(
        '[{"service":"__proto__","annotations":{"__proto__":"x"}}]',
      );
    },
  );

  it.each([
    ["no equals sign", "line 1 of the annotations is neither"],
    ['a="open', "unclosed quote"],
    ['{"a": 1}', "put the value of the annotation a in quotes"],
    ["{broken", "not JSON"],
    ["a=1\n[shop/db]\nb=2", "line 2 of the annotations is the first heading"],
    ["[shop/db]\na=1\n[shop/db]\nb=2", "line 3 of the annotations repeats the heading"],
    ["[shop/db] a=1", "text after its heading"],
    ["[shop/db\na=1", "line 1 of the annotations is neither"],
    ['{"a": "1", "shop/db": {}}', '"a" is outside any service'],
    ['{"shop/db": {"a": "{"}, "shop\\/db": {}}', "twice"],
    ['{"shop/db": {"a": {}}}', "shop/db: put the value"],
  ])("is refused: %j", (text, message) => {
    expect(() => parseAnnotations(text)).toThrow(message);
  });

  it("is refused above 256 KiB or 1,000 services", () => {
    expect(() => parseAnnotations("#".repeat(262_145))).toThrow(
      "262145 bytes; the limit is 262144",
    );
    const headings = Array.from({ length: 1001 }, (_, at) => `[a/s${at}]\n`).join("");
    expect(() => parseAnnotations(headings)).toThrow("1001 services; the limit is 1000");
  });

  it("may not become empty once it describes services, as it is during a rewrite", () => {
    const read = createAnnotationsReader();
    expect(read(Buffer.from(""))).toEqual({ annotations: {} });
    read(Buffer.from(LINES));
    expect(() => read(Buffer.from(""))).toThrow("is empty");
    expect(() => read(Buffer.from("\n"))).toThrow("is empty");
    expect(read(Buffer.from("{}"))).toEqual({ annotations: {} });
  });
});

describe("an inventory report", () => {
  it("names the services that lack an entry or a listing, and gives older readers no service", () => {
    const parsed = parseAnnotations(`${LINES}[shop/empty]`);
    const report = inventoryReport({ services: ["shop/db", "shop/new", "shop/empty"], ...parsed });
    expect(report.describedServices).toMatchObject([
      { service: "shop/db", annotations: { port: "5432" }, problem: "" },
      { service: "shop/new", problem: expect.stringContaining("no entry") },
      { service: "shop/empty", problem: expect.stringContaining("no entry") },
      { service: "shop/api", problem: expect.stringContaining("not in the list") },
    ]);
    expect(report.services).toEqual([]);
  });

  it("makes older readers drain the whole host for one drained service", () => {
    const drainedServices = ["shop/db"];
    expect(inventoryReport({ drainedServices })).toMatchObject({ draining: true, drainedServices });
    expect(inventoryReport({ drainedServices, draining: true }).drainedServices).toEqual([]);
  });
});
