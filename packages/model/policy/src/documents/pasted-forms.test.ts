import { containsCidr } from "@ringwall/addresses";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { admitTree } from "../admission/admit.ts";
import { authoredRuleId } from "../rule-id.ts";
import { readTree } from "./policy-tree.ts";
import { readDocument } from "./read-document.ts";

const ruleset = (peers: string, entries = "tcp/22") =>
  `kind: Ruleset\nname: a\nscope: a=b\nrules:\n- peers: [${peers}]\n  entries: [${entries}]\n`;
const cidrs = (...texts: readonly string[]) =>
  texts.map((text) => `{cidr: "${text}"}`).join(",\n    ");
const withPorts = (entries: string) => ruleset(cidrs("::/0"), entries);
const treeOf = (text: string) =>
  readTree([{ layer: "core", path: "policy/ruleset/a/ruleset.yaml", text }]);

function idsOf(text: string): string[] | undefined {
  const tree = treeOf(text);
  expect(admitTree(tree)).toEqual([]);
  return tree.configuration.rulesets[0]?.rules?.map((rule) => authoredRuleId("a", rule));
}

it.each([
  [withPorts("tcp/6000:6010"), withPorts("tcp/6000-6010")],
  [withPorts("{protocol: udp, ports: [22:25]}"), withPorts("udp/22-25")],
  [
    withPorts('{protocol: tcp, ports: "80,6000:6010"}'),
    withPorts("{protocol: tcp, ports: [80, 6000-6010]}"),
  ],
  [ruleset(cidrs("10.0.0.0/255.255.0.0")), ruleset(cidrs("10.0.0.0/16"))],
  [ruleset(cidrs("0.0.0.0/0.0.0.0")), ruleset(cidrs("0.0.0.0/0"))],
  [ruleset(cidrs("10.0.0.5 - 10.0.0.8")), ruleset(cidrs("10.0.0.5", "10.0.0.6/31", "10.0.0.8"))],
  [ruleset(cidrs("FD00::1-fd00::3")), ruleset(cidrs("fd00::1", "fd00::2/127"))],
  [
    ruleset("{cidr: 10.0.0.0/8, except: 10.0.0.1 - 10.0.0.3}"),
    ruleset("{cidr: 10.0.0.0/8, except: [10.0.0.1, 10.0.0.2/31]}"),
  ],
  [
    ruleset("{cidr: 10.0.0.3-10.0.0.8, except: [10.0.0.3, 10.0.0.5]}"),
    ruleset("{cidr: 10.0.0.4/30, except: [10.0.0.5]}, {cidr: 10.0.0.8}"),
  ],
])("a pasted form has the id of its canonical form: %j", (pasted, canonical) => {
  expect(idsOf(pasted)).toEqual(idsOf(canonical));
});

it.each([
  ["has a wildcard mask; if that is meant, write 10.0.0.0/24", cidrs("10.0.0.0/0.0.0.255")],
  ["a netmask or a wildcard mask", cidrs("10.0.0.5/0.0.0.0")],
  ["a netmask or a wildcard mask", cidrs("0.0.0.0/255.255.255.255")],
  ["holes", cidrs("10.0.0.0/255.0.255.0")],
  ["host bits", cidrs("10.0.0.5/255.255.0.0")],
  ["reversed", cidrs("10.0.0.9-10.0.0.5")],
  ["mixes IPv4 and IPv6", cidrs("10.0.0.9-fd00::1")],
  ["IPv4-mapped", cidrs("::fffe:ffff:ffff-::1:0:0:0")],
  ["more than 64 prefixes", cidrs("fd00::1-fd01::")],
  ["not a CIDR prefix", cidrs("10.0.0.5-20")],
  ["more than 4096 prefixes", cidrs(...Array(100).fill("0.0.0.1-255.255.255.254"))],
  ["not a network inside", "{cidr: 10.0.0.3-10.0.0.8, except: 10.0.0.0/29}"],
  ["excludes all", "{cidr: 10.0.0.3-10.0.0.4, except: 10.0.0.3-10.0.0.4}"],
])("an unclear peer is refused: %s", (part, peers) => {
  expect(admitTree(treeOf(ruleset(peers)))).toMatchObject([
    { message: expect.stringContaining(part) },
  ]);
});

it.each(["8080:80", "1:2:3", "1024:", ":80"])("the ports %s are refused", (ports) => {
  expect(admitTree(treeOf(withPorts(`{protocol: tcp, ports: ["${ports}"]}`)))).toHaveLength(1);
});

it("a finding after a range has its own line", () => {
  const text = ruleset(cidrs("10.0.0.5-10.0.0.20", "10.1.0.1/16"));
  expect(admitTree(treeOf(text))).toMatchObject([{ path: "rules[0].peers[1].cidr", line: 6 }]);
});

it("a connection test takes a netmask and a port range, but only one prefix", () => {
  const read = (from: string) =>
    readDocument(
      `kind: ConnectionTests\nname: a\ntests: [{from: ${from}, to: a=b, denied: [1:9/tcp]}]`,
      "",
    );
  expect(read("10.0.0.0/255.0.0.0").document?.spec).toMatchObject({
    tests: [{ from: { cidr: "10.0.0.0/8" }, denied: ["1-9/tcp"] }],
  });
  expect(read("10.0.0.1-10.0.0.2").findings).toMatchObject([{ rule: "test-party" }]);
});

it("a range covers each of its addresses once, and no other", async () => {
  const address = (value: number) =>
    [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join(".");
  const value = fc.integer({ min: 0, max: 2 ** 32 - 1 });
  await fc.assert(
    fc.property(value, value, value, (a, b, other) => {
      const [first, last] = [Math.min(a, b), Math.max(a, b)];
      const text = `kind: AddressGroup\nname: a\ncidrs: ${address(first)}-${address(last)}`;
      const { document } = readDocument(text, "");
      const prefixes = document?.kind === "AddressGroup" ? document.spec.cidrs : [];
      for (const probe of [first - 1, first, last, last + 1, other].map((each) => each >>> 0)) {
        const covering = prefixes.filter((cidr) => containsCidr(cidr, address(probe)));
        expect(covering).toHaveLength(first <= probe && probe <= last ? 1 : 0);
      }
    }),
  );
});
