import { AGENT_KEY } from "@ringwall/testkit";
import type { ControlPlane } from "./control-plane.ts";

/** The role of each workload in the small test fleet. */
export const ROLES: Readonly<Record<string, string>> = {
  "web-1": "web",
  "web-2": "web",
  "db-1": "db",
};

/** Workload ids of the test fleet. */
export const WORKLOADS: readonly string[] = Object.keys(ROLES);

/** Arguments of `workload admit` that all workloads share: the namespace and the agent's key. */
export const ADMITTED = ["--namespace", "shop", "--services", "any", "--key", AGENT_KEY];

/**
 * Returns the test fleet's policy: web may reach db on `port`, and an office network may reach web.
 */
export function rules(port: number): string {
  return `kind: Ruleset
name: to-db
scope: role=db
rules:
  - name: web-queries
    peers: [{ workloads: role=web }]
    entries: [{ protocol: tcp, ports: ["${port}"] }]
---
kind: Ruleset
name: to-web
scope: role=web
rules:
  - name: from-the-office
    peers: [{ cidr: 10.99.0.0/16 }]
    entries: [{ protocol: tcp, ports: ["443"] }]
---
kind: Inventory
name: everything
selector: app=shop
mode: enforced
`;
}

/** Admits the workloads, commits the first rules and waits until every agent has them. */
export async function settle(plane: ControlPlane): Promise<void> {
  for (const [id, role] of Object.entries(ROLES)) {
    await plane.must([
      "workload",
      "admit",
      id,
      ...plane.inShop,
      "--key",
      AGENT_KEY,
      "app=shop",
      `role=${role}`,
    ]);
  }
  await plane.must(
    ["apply", "-f", "-", plane.hasRealHosts ? "--no-wait" : "--wait=60"],
    rules(5432),
  );
  await plane.synced(WORKLOADS.length);
}
