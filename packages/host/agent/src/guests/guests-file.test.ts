import { describe, expect, it } from "vitest";
import { parseGuestsFile } from "./guests-file.ts";

function parse(text: string | Uint8Array) {
  const guests = parseGuestsFile("guests.yaml", Buffer.from(text));
  return Object.fromEntries(guests.map(({ workload, addresses }) => [workload, addresses]));
}

describe("the guests file", () => {
  const YAML = "db: 10.0.0.2\n007: [10.0.0.3, fd00::3]\noff: []\n";

  it.each([
    ["YAML", YAML],
    ["JSON", '{"db": "10.0.0.2", "007": ["10.0.0.3", "fd00::3"], "off": []}'],
    ["UTF-16 with CRLF", Buffer.from(`\ufeff${YAML.replaceAll("\n", "\r\n")}`, "utf16le")],
    ["the output of ip address", "db: 10.0.0.2/24\n007: 10.0.0.3/24 FD00:0::3/64\noff: []"],
    ["commas without brackets", "db: 10.0.0.2\n007: 10.0.0.3, fd00::3\noff: ''"],
  ])("reads %s", (_form, text) => {
    expect(parse(text)).toEqual({ db: ["10.0.0.2"], "007": ["10.0.0.3", "fd00::3"], off: [] });
  });

  it("reads what a guest serves", () => {
    const text = 'db: { addresses: 10.0.0.2, services: shop/db, annotations: { a/b: "1.10" } }';
    expect(parseGuestsFile("guests.yaml", Buffer.from(text))).toMatchObject([
      {
        addresses: ["10.0.0.2"],
        serving: { services: ["shop/db"], annotations: { "a/b": "1.10" } },
      },
    ]);
  });

  it("reads the annotations of each service", () => {
    const text =
      "db: { addresses: [], services: [a/b, a/c], annotations: { a/b: { p: 1 }, a/c: } }";
    expect(parseGuestsFile("guests.yaml", Buffer.from(text))[0]?.serving).toEqual({
      services: ["a/b", "a/c"],
      serviceAnnotations: [
        { service: "a/b", annotations: { p: "1" } },
        { service: "a/c", annotations: {} },
      ],
    });
  });

  it.each([
    ["db: { addresses: [], services: a/b, annotations: { a/b: {}, p: q } }", "outside any service"],
    ["db: { address: 10.0.0.2 }", 'db: unknown key "address"'],
    ["db: { services: shop/db }", "db: expected an address or a list of addresses"],
    ["db: { addresses: [], services: db }", "must be written as namespace/service"],
    ["db: { addresses: [], annotations: { a: b } }", "annotations need services"],
    ["db: { addresses: [], services: a/b, annotations: [a] }", "annotations must be a map"],
    ["# nothing yet\n", "is empty; write {} if there are no guests"],
    ["endpoint.ringwall.io/check-send: *2AUTH", /line 1: not valid YAML$/],
    ["db 10.0.0.2", "must map workload ids to addresses"],
    ["db: 10.0.0.2\ndb: 10.0.0.3", "line 2"],
    ["db: 10.0.0.2\n---\nweb: 10.0.0.3", "has several YAML documents"],
    ["DB: 10.0.0.2", 'the workload id "DB" must be'],
    ["db:", "db: expected an address or a list of addresses"],
    ["db: 10.0.0.256", 'db: "10.0.0.256" is not an IP address'],
    ["db: 10.0.0.0/24", 'db: "10.0.0.0/24" is a network'],
    ["db: 10.0.0.2/33", "has an invalid prefix length"],
    ["db: 127.0.0.1", "cannot be a guest's address"],
    ["db: 10.0.0.2\nweb: ::ffff:10.0.0.2", "db and web both have 10.0.0.2"],
  ])("refuses %j", (text, message) => {
    expect(() => parse(text)).toThrow(message);
  });
});
