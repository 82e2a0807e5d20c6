import { expect, it } from "vitest";
import { Engine } from "../engine.ts";
import { flush } from "../testing/render-policies.ts";

const ROLES = { db: 1, web: 3, backup: 1, guard: 1, other: 1 };

const rule = (role: string, action = "allow") => ({
  name: role,
  action,
  peers: [{ workloads: { role: [role] } }],
  entries: [{ protocol: "tcp" }],
});

it("lists a workload's peers by allow rules in both directions, those of narrow rules first", () => {
  const rulesets = [
    { name: "db", scope: { role: ["db"] }, rules: [rule("web"), rule("other", "deny")] },
    { name: "backup", scope: { role: ["backup"] }, rules: [rule("db")] },
    { name: "guard", scope: { role: ["guard"] }, rules: [rule("db", "deny")] },
  ];
  const engine = new Engine();
  const configuration = { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
  engine.apply([{ kind: "configuration", configuration }]);
  for (const [role, count] of Object.entries(ROLES)) {
    for (let at = 0; at < count; at += 1) {
      const spec = { addresses: [], rows: [], outbounds: [], presence: "live", enforced: true };
      engine.apply([
        { kind: "workload", workload: { id: `${role}-${at}`, labels: { role }, ...spec } },
      ]);
    }
  }
  flush(engine);
  const all = engine.withPeers(["unknown", "db-0"], 10);
  expect(all.toSorted()).toEqual(["backup-0", "db-0", "web-0", "web-1", "web-2"]);
  expect(engine.withPeers(["db-0"], 2)).toEqual(["db-0", "backup-0"]);
});
