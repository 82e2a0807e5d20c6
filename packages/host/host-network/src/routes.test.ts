import { expect, it } from "vitest";
import { RouteTable } from "./routes.ts";

/** Returns a line of /proc/net/ipv6_route for a prefix below fd44::/16. */
function route(group: string, length: number, flags: string): string {
  const none = "0".repeat(32);
  const target = `fd44${group}`.padEnd(32, "0");
  return `${target} ${length.toString(16)} ${none} 00 ${none} 00000400 00000001 00000000 ${flags} eth0`;
}

it.each([
  ["a part of it is routed through a gateway", route("00010040", 122, "00000003"), true],
  ["a part of it is attached", route("00010040", 122, "00000001"), false],
  ["only another network is routed through a gateway", route("0002", 64, "00000003"), false],
  ["a wider prefix is routed through a gateway", route("0000", 16, "00000003"), false],
  ["a guest has advertised a route into it", route("00010040", 122, "00840003"), false],
])("tells whether a network is foreign if %s", (_, line, isForeign) => {
  const routes = new RouteTable({ ip6: line });
  const networks = ["fd44:1::/32", "10.244.1.0/24", "not a prefix"];
  const found = networks.filter((network) => routes.hasRemotePart(network));
  expect(found).toEqual(isForeign ? ["fd44:1::/32"] : []);
});
