import { describe, expect, it } from "vitest";
import { admitTree } from "../admission/admit.ts";
import { downgradeUnlessWritten } from "../finding.ts";
import { readTree } from "./policy-tree.ts";
import { readDocument } from "./read-document.ts";

const ruleset = (rule: string) => `kind: Ruleset\nname: a\nscope: a=b\nrules: [{${rule}}]\n`;
const withEntry = (entry: string) => ruleset(`peers: [{cidr: "::/0"}], entries: [${entry}]`);

function ruleOf(text: string) {
  const { document, findings } = readDocument(text, "f.yaml");
  expect(findings).toEqual([]);
  return document?.kind === "Ruleset" ? document.spec.rules?.[0] : undefined;
}

describe("short forms", () => {
  it.each([
    ["443", ["443"]],
    ['"80,443,"', ["80", "443"]],
    ['["80; 443", 8000 - 8100]', ["80", "443", "8000-8100"]],
    ["[TCP/22, 1-2/tcp]", ["22", "1-2"]],
  ])("reads the ports %s", (ports, wanted) => {
    expect(ruleOf(withEntry(`{protocol: tcp, ports: ${ports}}`))?.entries?.[0]?.ports).toEqual(
      wanted,
    );
  });

  it("reads entries written as text", () => {
    expect(ruleOf(withEntry("udp/1-2, gre, icmp/echo-request, 8/icmp"))?.entries).toEqual([
      { protocol: "udp", ports: ["1-2"] },
      { protocol: "gre" },
      { protocol: "icmp", types: ["echo-request"] },
      { protocol: "icmp", types: ["8"] },
    ]);
  });

  it("reads bare addresses, text for a list, and other words for false", () => {
    const peers = '[{cidr: "fd00::1"}, {addressGroup: 7, except: "10.0.0.1, 10.1.0.0/16"}]';
    expect(ruleOf(ruleset(`peers: ${peers}, services: ssh, enabled: no`))).toEqual({
      enabled: false,
      peers: [
        { cidr: "fd00::1/128" },
        { addressGroup: "7", except: ["10.0.0.1/32", "10.1.0.0/16"] },
      ],
      services: ["ssh"],
    });
  });

  it("keeps the exact text of a document that is valid as it is, because ids derive from it", () => {
    const entries = [{ protocol: "TCP\u00a0", ports: [" 22", "022"] }];
    const rule = { name: "a,\u00a0b\u00a0", peers: [{ cidr: "\u00a010.0.0.0/8" }], entries };
    expect(ruleOf(ruleset(JSON.stringify(rule).slice(1, -1)))).toEqual(rule);
    const route = "kind: TrafficRoute\nname: a\nsources: [{<<: b}]\ndestinations: []\nsplit: []";
    expect(readDocument(route, "f").document?.spec).toMatchObject({ sources: [{ "<<": "b" }] });
  });

  it.each([
    ["kind: Inventory\nname: a\nlabels: {a: null}", "write null in quotes"],
    ["kind: Inventory\nname: a\nlabels: {a: b\u200bc}", "an invisible character (U+200B)"],
    ["kind: \u201cService\u201d", "a typographic quote (U+201C)"],
    ['kind: ConnectionTests\nname: a\ntests: [{from: a, to: b, allowed: ""}]', "must be a list"],
    [withEntry("{protocol: tcp, ports: 80,443}"), "write lists in brackets"],
    [withEntry("tcp"), "write tcp/22"],
  ])("refuses %j", (text, part) => {
    const message = expect.stringContaining(part);
    expect(readDocument(text, "f.yaml").findings).toMatchObject([{ message }]);
  });
});

describe("an empty list in an entry", () => {
  const path = "policy/ruleset/a/ruleset.yaml";
  const findingsOf = (entry: string) =>
    admitTree(readTree([{ layer: "core", path, text: withEntry(entry) }]));

  it.each(["{protocol: udp, ports: []}", "{protocol: icmp, types: []}"])(
    "is an error in a new file and a warning in a stored one: %s",
    (entry) => {
      const severities = (...written: string[]) =>
        downgradeUnlessWritten(findingsOf(entry), new Set(written)).map(
          ({ rule, warning }) => `${warning ? "warning" : "error"} ${rule}`,
        );
      expect(severities(`core/${path}`)).toEqual(["error ports-empty"]);
      expect(severities("core/other")).toEqual(["warning ports-empty"]);
    },
  );

  it("is accepted for the ports of a protocol that has none", () => {
    expect(findingsOf("{protocol: icmp, ports: []}")).toEqual([]);
  });
});
