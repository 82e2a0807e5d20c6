import { expect, it } from "vitest";
import { type Route, RouteTable } from "./index.ts";

const LINKS = ["lo", "eth0", "eth1"].map((name, at) => ({ name, index: at + 1 }));

function route(prefix: string, fields: Partial<Route> = {}): Route {
  const plain = { table: 254, link: 2, hasGateway: true, gateway: undefined, isAdvertised: false };
  return { ...plain, prefix, ...fields };
}

it.each([
  ["a part of it is routed through a gateway", route("fd44:1:40::/122"), true],
  ["a part of it is attached", route("fd44:1:40::/122", { hasGateway: false }), false],
  ["only another network is routed through a gateway", route("fd44:2::/64"), false],
  ["a wider prefix is routed through a gateway", route("fd44::/16"), false],
  [
    "a guest has advertised a route into it",
    route("fd44:1:40::/122", { isAdvertised: true }),
    false,
  ],
])("tells whether a network is foreign if %s", (_, listed, isForeign) => {
  const routes = new RouteTable([listed], LINKS);
  const networks = ["fd44:1::/32", "10.244.1.0/24", "not a prefix"];
  const found = networks.filter((network) => routes.hasRemotePart(network));
  expect(found).toEqual(isForeign ? ["fd44:1::/32"] : []);
});

it("counts every next hop of a default route as an uplink", () => {
  const routes = [route("0.0.0.0/0"), route("0.0.0.0/0", { link: 3 })];
  expect(new RouteTable(routes, LINKS).trustedUplinks).toEqual(["eth0", "eth1"]);
});

it("ignores routes through loopback or a vanished link, and to IPv4-mapped addresses", () => {
  const routes = [route("::/0", { link: 1 }), route("::/0", { link: 9 }), route("::ffff:0:0/96")];
  expect(new RouteTable(routes, LINKS).uplinks).toEqual([]);
});
