import { describe, expect, it } from "vitest";
import { admitTree } from "./admission/admit.ts";
import { readTree } from "./documents/policy-tree.ts";
import { rulesetText } from "./documents/ruleset-text.ts";
import { rulesetCompiler } from "./ruleset-compiler.ts";

const ruleset = (list: string, fields: string) =>
  `kind: Ruleset\nname: r\nscope: role=db\n${list}: [{ ${fields}, entries: [tcp/443] }]\n`;
const to = (domain: string) => ruleset("outbound", `peers: [{ domain: ${domain} }]`);
const through = (names: string, list = "rules") =>
  ruleset(list, `peers: [{ cidr: 10.0.0.0/8 }], interfaces: ${names}`);
const withAction = (action: string, text: string) =>
  `${text.replace("peers:", `action: ${action}, peers:`)}tier: admin\n`;
const numbered = (length: number) => Array.from({ length }, (_, at) => `n${at}`);

const read = (text: string) =>
  readTree([{ layer: "core", path: "policy/ruleset/r/ruleset.yaml", text }]);
const messages = (text: string) => admitTree(read(text)).map(({ message }) => message);

function compile(text: string) {
  expect(messages(text)).toEqual([]);
  const { configuration } = read(text);
  const [rule] = configuration.rulesets.flatMap(rulesetCompiler(configuration).compile);
  return { ...rule, origin: undefined };
}

describe("domain peers", () => {
  it.each(["API.Example.COM", "api.example.com.", '" api.example.com "'])(
    "compile %s to the same rule and id as the plain spelling",
    (spelling) => expect(compile(to(spelling))).toEqual(compile(to("api.example.com"))),
  );

  it("leave the other peers in place", () => {
    const peers = 'peers: [{ domain: b.test }, { cidr: 10.0.0.0/8 }, { domain: "*.a.test" }]';
    expect(compile(ruleset("outbound", peers))).toMatchObject({
      peers: [{ cidr: "10.0.0.0/8" }],
      domains: ["*.a.test", "b.test"],
    });
  });

  it.each([
    ['"https://api.example.com/v1"', 'is a URL; write only the name, "api.example.com"'],
    ['"api.example.com:80"', 'has a port; write "api.example.com"'],
    ["192.0.2.1", "is an address; use cidr"],
    ['"fd00::/8"', "is an address; use cidr"],
    ['"*.bücher.example"', '"*.xn--bcher-kva.example"'],
    ["*.example.net", 'write "*.example.net" in quotes'],
    [".example.net", 'write "*.example.net"'],
    ['"*"', "would match every name"],
    ['"api-*.example.net"', "misplaced wildcard"],
    ['"*.*.example.net"', "misplaced wildcard"],
    ['"a.test, b.test"', "one peer for each domain"],
    ["[a.test, b.test]", "one peer for each domain"],
    ['""', "the domain is empty"],
    ["", "the domain is empty"],
    ["a..test", "is not a domain name"],
    [`${"a".repeat(64)}.test`, "is not a domain name"],
    ["a.test, except: [b.a.test]", "list narrower domains"],
    ["a.test, cidr: 10.0.0.0/8", "exactly one of"],
  ])("refuse the domain %s", (domain, message) => {
    expect(messages(to(domain))).toEqual([expect.stringContaining(message)]);
  });
});

describe("interfaces", () => {
  it.each(["[wg0, tailscale*]", '"wg0, tailscale*"', "[wg0, tailscale*, wg0]"])(
    "compile %s to an ordered rule",
    (spelling) => {
      const rule = compile(through(spelling));
      expect(rule).toMatchObject({ isOrdered: true, interfaces: ["tailscale*", "wg0"] });
      expect(rule.id).toBe(compile(through("[tailscale*, wg0]")).id);
    },
  );

  it.each([
    ["[]", "no interfaces are listed"],
    ["", "no interfaces are listed"],
    ['""', "no interfaces are listed"],
    ['["*"]', "would match every interface"],
    ["[tun+]", 'write "tun*"'],
    ['["eth0:1"]', 'write "eth0"'],
    ["[eth0.7@eth0]", 'write "eth0.7"'],
    ['["!eth0"]', "is a negation"],
    ["[10.0.0.1]", "is an address"],
    ["[w*0]", "misplaced wildcard"],
    ["[sixteen-letters0]", "is not an interface name"],
    [`[${numbered(9)}]`, "9 interfaces, but the limit is 8"],
  ])("refuse the list %s", (names, message) => {
    expect(messages(through(names))).toEqual([expect.stringContaining(message)]);
  });
});

it.each([
  ["a domain can only be a destination", ruleset("rules", "peers: [{ domain: a.test }]")],
  ["a deny rule cannot have a domain", withAction("deny", to("a.test"))],
  ["a pass rule cannot have a domain", withAction("pass", to("a.test"))],
  ['the peer { domain: "a.test" }', ruleset("outbound", "peers: [{ cidr: a.test }]")],
  ["65 domains, but the limit is 64", to(numbered(65).join(" }, { domain: "))],
  ["only inbound rules can have interfaces", through("[wg0]", "outbound")],
  ["a deny rule cannot have interfaces", withAction("deny", through("[wg0]"))],
])("admission reports: %s", (message, text) => {
  expect(messages(text)).toEqual([expect.stringContaining(message)]);
});

it("rules that differ only in a domain or an interface keep distinct ids when written and read", () => {
  const texts = [to("a.test"), to('"*.a.test"'), through("[wg0]"), through("[wg*]")];
  const rewritten = texts.map((text) => rulesetText(read(text).configuration.rulesets));
  expect(rewritten.map(compile)).toEqual(texts.map(compile));
  expect(new Set(texts.map((text) => compile(text).id)).size).toBe(texts.length);
});
