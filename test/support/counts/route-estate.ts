import { NAMESPACE_LABEL } from "@ringwall/policy";
import { document } from "../chaos/estate.ts";
import type { Reported } from "../plane/operator.ts";
import type { CountedChange, CountedEstate } from "./counted-estate.ts";

const SERVICE = "shop/payments";
const HOSTS = 10;
const PODS_PER_HOST = 10;
const CALLING_HOSTS = 2;

/**
 * Ten nodes with ten pods each. The pods of two nodes call a Service, which the last node's pods serve. In
 * the change `endpoint`, one of those gets the weight 0.
 */
export function routeEstate(hasRoute: boolean): CountedEstate {
  const hosts = Array.from({ length: HOSTS }, (_, at) => ({
    id: `host-${at}`,
    labels: {},
    addresses: [],
  }));
  const guests = Array.from({ length: HOSTS * PODS_PER_HOST }, (_, at) => pod(at, 1024));
  const split = [90, 10].map((weight, at) => ({
    weight,
    tags: { service: SERVICE, version: `v${at}` },
  }));
  const route = document("traffic-route", "payments", {
    kind: "TrafficRoute",
    clusterIP: true,
    sources: [{ app: "checkout" }],
    destinations: [{ service: SERVICE }],
    split,
  });
  const enforced = document("inventory", "enforced", {
    kind: "Inventory",
    selector: { [NAMESPACE_LABEL]: ["shop"] },
    mode: "enforced",
  });
  const change: CountedChange = {
    affected: hasRoute ? CALLING_HOSTS * PODS_PER_HOST : 0,
    make: (operator) => operator.report(pod(guests.length - 1, 0)),
  };
  return {
    tree: hasRoute ? [enforced, route] : [enforced],
    cluster: [],
    services: [{ name: SERVICE, addresses: ["10.96.0.7"], ports: ["tcp/8080"] }],
    hosts,
    guests,
    changes: new Map([["endpoint", change]]),
  };
}

function pod(index: number, weight: number): Reported {
  const host = Math.floor(index / PODS_PER_HOST);
  const app = host < CALLING_HOSTS ? "checkout" : host === HOSTS - 1 ? "payments" : "other";
  const annotations = {
    "endpoint.aether.io/port": "8080",
    "endpoint.aether.io/weight": String(weight),
  };
  return {
    id: `shop_${app}-${index}`,
    host: `host-${host}`,
    labels: { app, version: `v${index % 2}`, [NAMESPACE_LABEL]: "shop" },
    addresses: [`10.244.0.${index}`],
    ...(app === "payments" && { serves: { namespace: "shop", services: [SERVICE], annotations } }),
  };
}
