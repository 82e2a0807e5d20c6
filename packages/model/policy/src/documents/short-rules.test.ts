import { describe, expect, it } from "vitest";
import { admitTree } from "../admission/admit.ts";
import { documentPath } from "./document.ts";
import { readTree } from "./policy-tree.ts";
import { readDocument } from "./read-document.ts";

const ruleset = (rule, list = "rules") =>
  `kind: Ruleset\nname: a\nscope: a=b\n${list}: [{${rule}}]\n`;
const withPeers = (peers) => ruleset(`peers: ${peers}, ports: 80`, "outbound");
const withPorts = (ports) => ruleset(`peers: [a=b], ports: ${ports}`);

function specOf(text) {
  const { document, findings } = readDocument(text, "f.yaml");
  expect(findings).toEqual([]);
  return document.spec;
}

/** The findings of the reader and of admission. */
function messagesOf(text, kind = "Ruleset") {
  const file = { layer: "core", path: documentPath(kind, "a"), text };
  return admitTree(readTree([file])).map(({ message }) => message);
}

describe("a peer as text", () => {
  it.each([
    ["[role=web, 10.20.0.0/16]", "[{workloads: role=web}, {cidr: 10.20.0.0/16}]"],
    ["role=web|api env!=lab", "[{workloads: role=web|api env!=lab}]"],
    ['["* role!=bastion"]', '[{workloads: "* role!=bastion"}]'],
    ["[10.0.0.1, fd00::/8, ::/0]", '[{cidr: 10.0.0.1/32}, {cidr: "fd00::/8"}, {cidr: "::/0"}]'],
    [
      "[10.0.0.4-10.0.0.9, 10.1.0.0/255.255.0.0]",
      "[{cidr: 10.0.0.4-10.0.0.9}, {cidr: 10.1.0.0/16}]",
    ],
    ["[domain:*.example.com]", '[{domain: "*.example.com"}]'],
    ['["a=b","c=d"]', "[{workloads: a=b}, {workloads: c=d}]"],
    ["[a=b,10.0.0.0/8]", "[{workloads: a=b}, {cidr: 10.0.0.0/8}]"],
  ])("%s is %s", (short, long) => {
    expect(specOf(withPeers(short))).toEqual(specOf(withPeers(long)));
  });

  it.each([
    ["[role=web,env=prod]", "[role=web env=prod] for both labels"],
    ['["role=web, env=prod"]', "could be one peer or several"],
    ['["*"]', "every workload or every address"],
    ["[any]", "every workload or every address"],
    ["[office]", "role=office, or { addressGroup: office }"],
    ["[api.example.com]", "domain:api.example.com"],
    ["[10.0.0.300]", "is not a selector or a network"],
    ["[10.0.0.0/33]", "is not a CIDR prefix"],
    ["[10.0.0.7/16]", "has host bits set"],
    ['[""]', "is not a selector or a network"],
    ['["domain:"]', "the domain is empty"],
    ["[env!=lab]", "add a term with ="],
  ])("refuses %s", (peers, part) => {
    expect(messagesOf(withPeers(peers))).toEqual([expect.stringContaining(part)]);
  });
});

describe("the key ports", () => {
  it.each([
    ["[8080, 53/udp, tcp/22]", "{protocol: tcp, ports: [8080, 22]}, {protocol: udp, ports: [53]}"],
    ["6000:6010", "{protocol: tcp, ports: [6000-6010]}"],
    ['"80, 443"', "{protocol: tcp, ports: [80, 443]}"],
    ["[80,443/tcp]", "{protocol: tcp, ports: [80, 443]}"],
    ["[icmp/echo-request, icmp, gre]", "icmp/echo-request, icmp, gre"],
  ])("%s is the entries %s", (short, long) => {
    const wanted = specOf(ruleset(`peers: [a=b], entries: [${long}]`));
    expect(specOf(withPorts(short))).toEqual(wanted);
    expect(specOf(`kind: Service\nname: a\nports: ${short}`).entries).toEqual(
      wanted.rules[0].entries,
    );
  });

  it("adds to the entries", () => {
    const { entries } = specOf(withPorts("22, entries: [gre]")).rules[0];
    expect(entries).toEqual([{ protocol: "gre" }, { protocol: "tcp", ports: ["22"] }]);
  });

  it.each([
    ["[]", "no ports are listed"],
    ['""', "no ports are listed"],
    ["null", "no ports are listed"],
    ['[","]', "is not a port"],
    ["[53,123/udp]", "write 53/tcp or 53/udp"],
    ['"53, 123/udp"', "write 53/tcp or 53/udp"],
    ["[8,080]", "begins with a zero"],
    ["[any]", "every TCP port or every protocol"],
    ["[tcp]", "0-65535/tcp"],
    ["[ssh]", "services: [ssh]"],
    ["[70000]", "0 to 65535"],
    ["[9-1]", "0 to 65535"],
    ["[{ port: 80 }]", "write ports: [8080]"],
  ])("refuses %s", (ports, part) => {
    expect(messagesOf(withPorts(ports))).toEqual([expect.stringContaining(part)]);
  });
});

it.each([
  [ruleset("from: [role=web], ports: 80"), 'unknown key "from"; write peers: [role=web'],
  [ruleset("to: [role=db], ports: 80", "outbound"), 'unknown key "to"; write peers: [role=web'],
  [ruleset("peers: a=b, ports: 80, to: role=db"), "the ruleset names the destinations"],
  [ruleset("peers: a=b, ports: 80, from: role=db", "outbound"), "the ruleset names the sources"],
  [ruleset("peers: a=b, port: 80"), "write ports: [8080]"],
  [ruleset("peers: a=b, ports: 53, protocol: udp"), "as in ports: [8080/tcp, 53/udp]"],
  [ruleset("peers: [{ role: web }], ports: 80"), "write the peer as role=VALUE"],
  [ruleset("peers: { workloads: a=b }, ports: 80"), "is a map; write peers: [role=web"],
  [ruleset("peers: a=b"), "write ports: [8080]"],
  [ruleset("peers: a=b, ports: 80", "ingress"), "write rules: [{ peers"],
  ["kind: Ruleset\nname: a\nscope: a=b\nports: [80]", "it belongs in a rule"],
  ["kind: Ruleset\nname: a\nselector: a=b\nrules: []", "write scope: role=api"],
  ["kind: Ruleset\nname: a\nscope: { a.b/c: {} }\nrules: []", "write scope: role=api"],
  ["kind: Ruleset\nname: a\nscope: a=b\nrules: [ssh]", "is text; write rules: [{ peers"],
  ["kind: Policy\nname: a", "write kind: Ruleset"],
  ["kind: Service\nname: a", 'key "ports" is missing; write ports: [8080]'],
])("the error for %j shows the right form", (text, part) => {
  const kind = text.includes("Service") ? "Service" : "Ruleset";
  expect(messagesOf(text, kind)).toEqual([expect.stringContaining(part)]);
});
