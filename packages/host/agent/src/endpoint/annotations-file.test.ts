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

describe("a doubtful annotations file", () => {
  const read = (text: string) => createAnnotationsReader()(Buffer.from(text));

  it.each([
    ["a=1\n#[shop/api]\na=2", "2", "line 3 of the annotations repeats a"],
    ['{"a": "1", "\\u0061": "2"}', "2", "twice"],
    ["a='v1'", "'v1'", "single quotes"],
    ["a=v1 # old", "v1 # old", "a comment"],
    ["a=v1\t; old", "v1\t; old", "a comment"],
    ["a= # none", "# none", "a comment"],
  ])("is read with a warning: %j", (text, a, problem) => {
    expect(read(text)).toEqual({
      annotations: { a },
      annotationProblem: expect.stringContaining(problem),
    });
  });

  it.each([
    ['a="v1" # "old"', "v1"],
    ['a="v1 # \\"old\\""', 'v1 # "old"'],
    ["a=http:/up#1", "http:/up#1"],
    ['{"a": "a"}', "a"],
  ])("is not one such as %j", (text, a) => {
    expect(read(text)).toEqual({ annotations: { a } });
  });

  it("has a key twice only within one service", () => {
    expect(read(JSON_TEXT).annotationProblem).toBeUndefined();
    expect(read('{"shop/db": {"a": "1", "a": "2"}}').annotationProblem).toContain('"a" twice');
  });

  it("does not move a running agent's service when a heading is commented out", () => {
    const reader = createAnnotationsReader();
    reader(Buffer.from(LINES));
    for (const _ of [1, 2]) {
      expect(reader(Buffer.from(LINES.replace("[ shop/api", "#[ shop/api")))).toEqual({
        serviceAnnotations,
        annotationProblem: expect.stringContaining("the former annotations apply"),
      });
    }
    expect(reader(Buffer.from(LINES))).toEqual({ serviceAnnotations });
  });

  it.each(['{"a": hunter2}', '{"a": "hunter2" x}', 'a="hunter2" x'])(
    "is not quoted: %j",
    (text) => {
      expect(() => read(text)).toThrow(/^(?!.*hunter2).*annotations/);
    },
  );
});

describe("an inventory report", () => {
  it.each([
    ["check-send=hunter2\ncheck-expect=hunter2", undefined],
    ["check-send=hunter2", "add endpoint.ringwall.io/check-expect"],
    ["check-sent=hunter2", "unknown annotation"],
    [`check-send=${"hunter2".repeat(200)}\ncheck-expect=a`, "1400 bytes"],
    ["check-interval=1", "write a time from 500ms to 60s"],
  ])("has no option of a check, but names an invalid one (%#)", (options, problem) => {
    const lines = `check=tcp\n${options}`.replaceAll(/^/gm, "endpoint.ringwall.io/");
    for (const text of [lines, `[shop/db]\n${lines}`]) {
      const report = inventoryReport({ services: ["shop/db"], ...parseAnnotations(text) });
      expect(JSON.stringify(report)).not.toContain("hunter2");
      expect(report.annotationProblem).toEqual(problem && expect.stringContaining(problem));
    }
  });

  it("names the services that lack an entry or a listing, and leaves the shared list empty", () => {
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

  it("sets draining for one drained service, and lists none for a drained host", () => {
    const drainedServices = ["shop/db"];
    expect(inventoryReport({ drainedServices })).toMatchObject({ draining: true, drainedServices });
    expect(inventoryReport({ drainedServices, draining: true }).drainedServices).toEqual([]);
  });
});
