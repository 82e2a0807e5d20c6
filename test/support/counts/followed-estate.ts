import { followedRoute, NAMESPACE_LABEL } from "@ringwall/policy";
import { document } from "../chaos/estate.ts";
import type { Reported } from "../plane/operator.ts";
import { rule, ruleset } from "../ring.ts";
import type { CountedChange, CountedEstate } from "./counted-estate.ts";

const SERVICE = "shop/payments";
const ENDPOINTS = 10;

/**
 * Nodes whose pods all take a TCPRoute to the first ten pods, and admit a monitor on the first node. In the
 * change `endpoint`, one of the ten gets another address; in `peer`, the monitor does.
 */
export function followedEstate(nodes: number, podsPerNode: number): CountedEstate {
  const hosts = Array.from({ length: nodes }, (_, at) => ({
    id: `host-${at}`,
    labels: {},
    addresses: [],
  }));
  const pods = nodes * podsPerNode;
  const pod = (index: number, slot = index): Reported => ({
    id: `shop_pod-${index}`,
    host: `host-${index % nodes}`,
    labels: { app: `app-${Math.floor(index / ENDPOINTS)}`, [NAMESPACE_LABEL]: "shop" },
    addresses: [`10.244.${slot >> 8}.${slot & 255}`],
    ...(index < ENDPOINTS && {
      serves: {
        namespace: "shop",
        services: [SERVICE],
        annotations: { "endpoint.aether.io/port": "8080" },
      },
    }),
  });
  const enforced = document("inventory", "enforced", {
    kind: "Inventory",
    selector: { [NAMESPACE_LABEL]: ["shop"] },
    mode: "enforced",
  });
  const port = { dialled: "tcp/8080", backend: 8080, object: "TCPRoute shop/payments" };
  const change: CountedChange = {
    // The pods get their routes by themselves at first, and name them once their agents have reported.
    setup: { affected: 0, make: (operator) => operator.report(pod(0, pods)) },
    affected: 0,
    make: (operator) => operator.report(pod(0, pods + 1)),
  };
  const monitor = (slot: number): CountedChange => ({
    affected: pods,
    make: (operator) =>
      operator.report({
        id: "monitor",
        host: "host-0",
        labels: { role: "monitor" },
        addresses: [`10.250.0.${slot}`],
      }),
  });
  const monitors = rule("in", [{ workloads: { role: ["monitor"] } }], 9100);
  return {
    tree: [enforced, ruleset("monitors", { [NAMESPACE_LABEL]: ["shop"] }, [monitors])],
    cluster: [],
    services: [{ name: SERVICE, addresses: ["10.96.0.7"], ports: ["tcp/8080"] }],
    routes: [followedRoute("shop", SERVICE, [{ weight: 1, tags: { service: SERVICE }, port }])],
    hosts,
    hasNodes: true,
    guests: Array.from({ length: pods }, (_, index) => pod(index)),
    changes: new Map([
      ["endpoint", change],
      ["peer", { ...monitor(2), setup: monitor(1) }],
    ]),
  };
}
