import { classifyBridges, type Link, RouteTable } from "@ringwall/host-network";
import { parseLegacyHook } from "@ringwall/nftables";
import { expect, it } from "vitest";
import { findLocality } from "./local-addresses.ts";

const PLAIN = { table: 254, gateway: undefined, isAdvertised: false };
/** A default route on eth0, and 172.18.0.0/16 on br0. */
const ROUTES = new RouteTable(
  [
    { ...PLAIN, prefix: "0.0.0.0/0", link: 0, hasGateway: true },
    { ...PLAIN, prefix: "172.18.0.0/16", link: 1, hasGateway: false },
  ],
  ["eth0", "br0"].map((name, index) => ({ name, index })),
);
const OWN = "-A POSTROUTING -s 172.18.0.0/16";
const DOCKER = `${OWN} ! -o br0 -j MASQUERADE`;

async function localityUnder(rules: string[], port = "veth", address = "172.18.0.2") {
  const link = (name: string, kind: string, master?: string) => ({ name, kind, master }) as Link;
  const saved = ["*nat", ":POSTROUTING ACCEPT", ":INNER -", ...rules, "COMMIT"].join("\n");
  const links = [link("br0", "bridge"), link("port0", port, "br0")];
  return findLocality(address, {
    hooks: [parseLegacyHook("ip", saved)],
    routes: ROUTES,
    links,
    bridges: classifyBridges(links, ROUTES),
  });
}

it.each([
  ["Docker", [DOCKER]],
  [
    "libvirt",
    [
      `${OWN} -d 224.0.0.0/24 -j RETURN`,
      `${OWN} -d 255.255.255.255/32 -j RETURN`,
      `${OWN} ! -d 172.18.0.0/16 -p tcp -j MASQUERADE --to-ports 1024-65535`,
      `${OWN} ! -d 172.18.0.0/16 -j MASQUERADE`,
    ],
  ],
  [
    "Podman",
    [
      `${OWN} -j INNER`,
      "-A INNER -d 172.18.0.0/16 -j ACCEPT",
      "-A INNER ! -d 224.0.0.0/4 -j MASQUERADE",
    ],
  ],
  ["a chain that only returns", ["-A POSTROUTING -j INNER", "-A INNER -p udp -j RETURN", DOCKER]],
])("finds an address local under the rules of %s", async (_, rules) => {
  expect(await localityUnder(rules)).toBe("local");
});

it.each([
  ["no rule", []],
  ["one uplink only", [`${OWN} -o eth0 -j MASQUERADE`]],
  ["one protocol only", [`${OWN} -p tcp -j MASQUERADE`]],
  ["an exempt network", [`${OWN} ! -d 172.16.0.0/12 -j MASQUERADE`]],
  ["an earlier return", [`${OWN} -d 10.0.0.0/8 -j RETURN`, DOCKER]],
  [
    "an earlier accept in another chain",
    ["-A POSTROUTING -j INNER", "-A INNER -o wg0 -j ACCEPT", DOCKER],
  ],
  ["a set that cannot be read", [`${OWN} -m set --match-set fleet dst -j RETURN`, DOCKER]],
])("keeps an address visible with %s", async (_, rules) => {
  expect(await localityUnder(rules)).toBe("visible");
});

it("keeps an address visible on a bridge that spans machines", async () => {
  expect(await localityUnder([DOCKER], "vxlan")).toBe("visible");
  expect(await localityUnder([DOCKER], "")).toBe("visible");
});

it("leaves an address undecided while its network does not exist", async () => {
  expect(await localityUnder([DOCKER], "veth", "172.19.0.2")).toBe("undecided");
});
