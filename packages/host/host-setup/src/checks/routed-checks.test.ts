import { RouteTable } from "@ringwall/host-network";
import { expect, it } from "vitest";
import { fleetPoolChecks, ownPoolChecks, type ReadCommand } from "./routed-checks.ts";

const POOL = "10.88.0.0/16";
const LINKS = ["eth0", "br-1"].map((name, index) => ({ name, index }));
const NETWORK = { prefix: "10.88.1.0/24", link: 1, hasGateway: false };
const DEFAULT_ROUTE = { prefix: "0.0.0.0/0", link: 0, hasGateway: true };
const POOL_ROUTE = { ...DEFAULT_ROUTE, prefix: POOL };
const routesOf = (route: typeof NETWORK) =>
  new RouteTable([{ ...route, table: 254, gateway: undefined, isAdvertised: false }], LINKS);
const USER_CHAIN = ":DOCKER-USER - [0:0]";
const RULE = `DOCKER-USER ! -s ${POOL} -d ${POOL} -j ACCEPT`;

/** Answers each command that contains one of the keys. */
const machine =
  (outputs: Record<string, string>): ReadCommand =>
  (...command) =>
    Object.entries(outputs).find(([key]) => command.join(" ").includes(key))?.[1];

it.each([
  ["no rule", { "-save": USER_CHAIN }, `iptables -I ${RULE}`],
  ["the rule", { "-save": `${USER_CHAIN}\n-A ${RULE}` }, "ok"],
  [
    "Docker 28's early drop",
    { "-save": `-A PREROUTING -d 10.88.1.2/32 ! -i br-1 -j DROP\n${USER_CHAIN}\n-A ${RULE}` },
    "nat-unprotected",
  ],
  ["Docker's nftables", { "in__br-1": 'drop comment "UNPUBLISHED PORT DROP"' }, "nat-unprotected"],
  ["an unprotected network", { "in__br-1": "accept" }, "ok"],
  ["no permission", {}, "as root"],
])("checks a host's own pool with %s", (_, outputs, expected) => {
  const [check] = ownPoolChecks({ RINGWALL_ROUTED: POOL }, routesOf(NETWORK), machine(outputs));
  expect(check?.todo || check?.verdict).toContain(expected);
});

it("names a pool without a network", () => {
  const [check] = ownPoolChecks({ RINGWALL_ROUTED: POOL }, routesOf(DEFAULT_ROUTE), machine({}));
  expect(check?.todo).toContain("default-address-pools");
});

it("prints a missing route, and fails for pools that overlap", () => {
  const hosts = (...pools: string[]) =>
    pools.map((routed, at) => ({ workload: `hv-${at + 1}`, facts: { routed } }));
  const records = [1, 2].map((n) => ({ id: `hv-${n}`, addresses: ["172.17.0.1", `10.20.8.${n}`] }));
  const check = (match: typeof NETWORK, ...pools: string[]) =>
    fleetPoolChecks(hosts(...pools), records, routesOf(match));
  expect(check(DEFAULT_ROUTE, POOL, "nonsense")).toMatchObject([
    { verdict: "warn", todo: expect.stringContaining(`ip route add ${POOL} via 10.20.8.1`) },
  ]);
  expect(check(POOL_ROUTE, POOL)).toMatchObject([{ verdict: "ok" }]);
  expect(check(DEFAULT_ROUTE, POOL, "10.88.4.0/24")).toMatchObject([{ verdict: "fail" }]);
});
