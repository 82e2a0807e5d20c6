import { expect, it } from "vitest";
import { followedPortShares, portShares } from "./port-shares.ts";

const splits = [
  {
    key: "a",
    weight: 3,
    endpoints: ["tcp/10.0.0.1:1@80", "tcp/10.0.0.2:1@80", "udp/10.0.0.1:1@80"],
  },
  { key: "b", weight: 1, endpoints: ["tcp/10.0.0.3:2@80", "tcp/[fd00::3]:2@80"] },
  { key: "empty", weight: 96, endpoints: [] },
  { key: "off", weight: 0, endpoints: ["tcp/10.0.0.4:1@80"] },
];

function listed(virtualAddressV6: string): string[] {
  return portShares({ virtualAddressV4: "240.0.0.1", virtualAddressV6, splits }).map((port) => {
    const endpoints = port.splits.flatMap((split) => split.endpoints);
    return `${port.virtualAddress} ${port.protocol} ${endpoints.map((each) => `${each.address}=${each.share}`)}`;
  });
}

it("shares out each port of each family among the splits that serve it", () => {
  expect(listed("fd5e::1")).toEqual([
    "240.0.0.1 tcp 10.0.0.1=0.375,10.0.0.2=0.375,10.0.0.3=0.25",
    "240.0.0.1 udp 10.0.0.1=1",
    "fd5e::1 tcp fd00::3=1",
  ]);
});

it("leaves out a family that the route does not offer", () => {
  expect(listed("")).toHaveLength(2);
});

it("keeps the share of a followed split that has no endpoint in a family", () => {
  const route = {
    virtualAddressV4: "240.0.0.1",
    virtualAddressV6: "",
    splits: [
      { key: "a", weight: 3, port: "tcp/80", endpoints: ["tcp/10.0.0.1:1@80"] },
      {
        key: "b",
        weight: 1,
        port: "tcp/80",
        endpoints: ["tcp/10.0.0.2:1@80", "tcp/[fd00::2]:1@80"],
      },
      { key: "c", weight: 9, port: "udp/53", endpoints: [] },
    ],
  };
  const takeover = { addresses: ["10.96.0.1", "fd96::1"], ports: ["tcp/80", "tcp/81", "udp/53"] };
  const texts = followedPortShares(route, takeover).map(
    ({ virtualAddress, servicePort, splits: parts }) =>
      `${virtualAddress} ${servicePort} ${parts.map(({ share, endpoints }) => `${endpoints[0]?.address ?? "refused"}=${share}`)}`,
  );
  expect(texts).toEqual([
    "10.96.0.1 80 10.0.0.1=0.75,10.0.0.2=0.25",
    "fd96::1 80 refused=0.75,fd00::2=0.25",
    "10.96.0.1 53 refused=1",
    "fd96::1 53 refused=1",
  ]);
  expect(portShares(route)).toEqual([]);
});
