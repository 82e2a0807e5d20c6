import { type FirewallHook, parseIptables, parseNft } from "@ringwall/agent";
import type { Link } from "@ringwall/host-network";
import { expect, test } from "vitest";
import { forwardChecks } from "./forward-check.ts";

const link = (name: string, kind: string, bridge?: string): Link => ({
  name,
  kind,
  bridge,
  index: 0,
  isPromiscuous: false,
});

/** Checks a host whose bridge `virbr0` has one port. */
function check(hooks: FirewallHook[], portKind = "tun", address = "192.168.122.1"): string {
  const bridge = {
    ...link("virbr0", "bridge"),
    addresses: [{ address, length: 24, isGlobal: true }],
  };
  const links = [bridge, link("port0", portKind, "virbr0")];
  const checks = forwardChecks({ links, filtering: { ip: [], ip6: [] } }, hooks);
  return checks.map(({ verdict, todo }) => `${verdict} ${todo}`.trim()).join("\n");
}

const iptables = (policy: string, ...rules: string[]) =>
  parseIptables(
    "iptables",
    "ip",
    [`:FORWARD ${policy} [0:0]`, ...rules.map((rule) => `-A ${rule}`)].join("\n"),
  );

/** A table with a chain `forward`, whose policy accepts. */
function nft(table: string, rules: [string, ...object[]][], ...further: object[]): FirewallHook[] {
  const chain = { family: "inet", table, name: "forward", hook: "forward", policy: "accept" };
  const listed = rules.map(([name, ...expr]) => ({ rule: { chain: name, expr } }));
  return parseNft(JSON.stringify({ nftables: [{ chain }, ...further, ...listed] }));
}

const match = (left: object, right: unknown) => ({ match: { op: "==", left, right } });
const IP6_DESTINATION = { payload: { protocol: "ip6", field: "daddr" } };
const MAPPED = { prefix: { addr: "::ffff:0.0.0.0", len: 96 } };
const INPUT = { meta: { key: "iifname" } };

test("accepts libvirt's network, whose own rule comes before its rejections and a policy that drops", () => {
  const jumps = ["FORWARD -j LIBVIRT_FWX", "FORWARD -j LIBVIRT_FWI"];
  const reject = "LIBVIRT_FWI -o virbr0 -j REJECT --reject-with icmp-port-unreachable";
  expect(
    check(iptables("DROP", ...jumps, reject, "LIBVIRT_FWX -i virbr0 -o virbr0 -j ACCEPT")),
  ).toBe("ok");
  expect(check(iptables("ACCEPT", ...jumps, reject))).toMatch(/^warn/);
});

test("warns if one table drops what another accepts, as with libvirt's nftables rules beside Docker", () => {
  const libvirt = nft("libvirt_network", [["forward", match(INPUT, "virbr0"), { accept: null }]]);
  const docker = iptables("DROP", "FORWARD -i docker0 -j ACCEPT");
  expect(check([...libvirt, ...docker])).toMatch(
    /^warn run `iptables -I FORWARD -i virbr0 -o virbr0 -j ACCEPT`/,
  );
});

test.each([
  ["-m physdev --physdev-is-bridged", "ok"],
  ["-i vir+", "ok"],
  ["-s 192.168.0.0/16", "ok"],
  ["! -d 10.0.0.0/8", "ok"],
  ['-m comment --comment "not -i eth0"', "ok"],
  ["-m conntrack --ctstate NEW,ESTABLISHED", "ok"],
  ["-m conntrack --ctstate RELATED,ESTABLISHED", "warn"],
  ["-m physdev ! --physdev-is-bridged", "warn"],
  ["-i virbr0 ! -o virbr0", "warn"],
  ["-s 192.168.122.5/32", "warn"],
  ["-p tcp -m tcp --dport 22", "warn"],
])("with a policy that drops, a rule that accepts %s gives %s", (condition, verdict) => {
  expect(check(iptables("DROP", `FORWARD ${condition} -j ACCEPT`)).split(" ")[0]).toBe(verdict);
});

test("leaves out a bridge without guests, a family without a subnet, and a drop that is meant", () => {
  expect(check(iptables("DROP"), "")).toBe("ok");
  const ip6 = parseIptables("iptables", "ip6", ":FORWARD DROP [0:0]");
  expect(check(ip6)).toBe("ok");
  expect(check(ip6, "tun", "fd00::1")).toMatch(/^warn run `ip6tables -I/);
  expect(check(iptables("DROP", "FORWARD -i virbr0 -o virbr0 -j DROP"))).toBe("ok");
});

test("follows firewalld's zones to its last rule, which rejects", () => {
  const firewalld = (...zones: [string, ...object[]][]) =>
    nft("firewalld", [
      ["forward", match(IP6_DESTINATION, MAPPED), { reject: null }],
      ["forward", { jump: { target: "zones" } }],
      ["forward", { reject: null }],
      ...zones,
      ["zones", { goto: { target: "public" } }],
      ["zones", { accept: null }],
      ["trusted", { accept: null }],
    ]);
  expect(check(firewalld())).toMatch(/^warn run `firewall-cmd --permanent --add-interface=virbr0`/);
  const source = match(
    { payload: { protocol: "ip", field: "saddr" } },
    { prefix: { addr: "192.168.122.0", len: 24 } },
  );
  expect(check(firewalld(["zones", source, { goto: { target: "trusted" } }]))).toBe("ok");
});

test("looks up named sets and verdict maps", () => {
  const withRule = (rule: object[], named: object) =>
    nft(
      "own",
      [
        ["forward", ...rule],
        ["forward", { drop: null }],
      ],
      named,
    );
  for (const [name, verdict] of [
    ["virbr0", /^ok/],
    ["eth0", /^warn/],
  ] as const) {
    const set = { set: { name: "open", elem: [name] } };
    expect(check(withRule([match(INPUT, "@open"), { accept: null }], set))).toMatch(verdict);
    const map = { map: { name: "open", elem: [[name, { accept: null }]] } };
    expect(check(withRule([{ vmap: { key: INPUT, data: "@open" } }], map))).toMatch(verdict);
  }
});

/** The layout of Docker's nftables back end, whose chain for `virbr0` has these rules. */
function dockerTable(...rules: object[][]): FirewallHook[] {
  const own = "filter-forward-in__virbr0";
  const byBridge = { vmap: { key: { meta: { key: "oifname" } }, data: "@bridges" } };
  return nft(
    "docker-bridges",
    [["forward", byBridge], ...rules.map((rule): [string, ...object[]] => [own, ...rule])],
    { map: { name: "bridges", elem: [["virbr0", { jump: { target: own } }]] } },
  );
}

const DROP = { drop: null };
const FROM_OUTSIDE = { match: { op: "!=", left: INPUT, right: "virbr0" } };
const WITHIN = "-i virbr0 -o virbr0 -j DROP";

test.each([
  ["nftables", dockerTable([match(INPUT, "virbr0"), DROP], [DROP])],
  ["nftables, on an internal network", dockerTable([FROM_OUTSIDE, DROP], [DROP])],
  ["iptables", iptables("DROP", "FORWARD -j DOCKER-FORWARD", `DOCKER-FORWARD ${WITHIN}`)],
  [
    "iptables, on an internal network",
    iptables("DROP", "FORWARD ! -s 192.168.122.0/24 -o virbr0 -j DROP", `FORWARD ${WITHIN}`),
  ],
  ["iptables, behind another drop", iptables("ACCEPT", "FORWARD -j DROP", `FORWARD ${WITHIN}`)],
])("finds no fault in any firewall where Docker isolates containers with %s", (_, docker) => {
  expect(check(docker)).toBe("ok");
  expect(check([...docker, ...nft("own", [["forward", DROP]])])).toBe("ok");
});

test.each([
  ["a network", dockerTable([match(INPUT, "virbr0"), { accept: null }], [DROP])],
  ["an internal network", dockerTable([FROM_OUTSIDE, DROP], [{ accept: null }])],
])("blames only the other firewall on %s of Docker without isolation", (_, docker) => {
  expect(check(docker)).toBe("ok");
  expect(check([...docker, ...iptables("DROP")])).toMatch(/^warn run `iptables [^\n]*$/);
});
