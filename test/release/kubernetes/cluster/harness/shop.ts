import { apply, namespace, networkPolicy, twoNodes } from "./kubectl.ts";
import { type Pod, readyPods, startPods } from "./pods.ts";
import { assertProbes, tcp } from "./prober.ts";
import { converge } from "./ringwall.ts";

/** Pods that run during the whole suite. Only `api` may call `db`, which is on the other node. */
export interface Shop {
  readonly web: Pod;
  readonly api: Pod;
  readonly db: Pod;
}

/** Starts the shop, and sends its first traffic. */
export async function createShop(): Promise<void> {
  await startShop();
  const shop = await readShop();
  await converge({ pods: Object.values(shop), policies: ["shop.db"] });
  await assertShopTraffic(shop);
}

/** Creates the shop's pods and policy. It needs no Ringwall. */
export async function startShop(): Promise<void> {
  const [first, second] = await twoNodes();
  await apply([
    ...namespace("shop"),
    networkPolicy("shop", "db", {
      podSelector: { matchLabels: { app: "db" } },
      ingress: [{ from: [{ podSelector: { matchLabels: { app: "api" } } }] }],
    }),
  ]);
  await startPods([
    { namespace: "shop", name: "web", node: first },
    { namespace: "shop", name: "api", node: first },
    { namespace: "shop", name: "db", node: second },
  ]);
}

/** Returns the shop's pods with their current addresses. */
export async function readShop(): Promise<Shop> {
  const [web, api, db] = await readyPods([
    { namespace: "shop", name: "web" },
    { namespace: "shop", name: "api" },
    { namespace: "shop", name: "db" },
  ]);
  return { web, api, db };
}

/** Throws unless `api` reaches the database, and `web` reaches `api` but not the database. */
export async function assertShopTraffic({ web, api, db }: Shop): Promise<void> {
  await Promise.all([
    assertProbes(api, tcp(db.addresses, 5432, true)),
    assertProbes(web, [...tcp(api.addresses, 8080, true), ...tcp(db.addresses, 5432, false)]),
  ]);
}
