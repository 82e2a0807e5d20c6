import type { Configuration, InventorySpec, RulesetSpec, WorkloadSpec } from "@ringwall/policy";
import { expect, it } from "vitest";
import { connectionChanges } from "./connection-changes.ts";
import { changesOnceEnforced } from "./once-enforced.ts";

const FLEET = ["api-1", "api-2", "web-1"].map(
  (id, at): WorkloadSpec => ({
    id,
    labels: { role: id.slice(0, 3) },
    addresses: [`10.0.0.${at + 1}`],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: id === "api-1",
  }),
);
const scope = { role: ["api"] };
const rule = (port: string) => ({
  peers: [{ workloads: { role: ["web"] } }, { cidr: "192.0.2.0/24" }],
  entries: [{ protocol: "tcp", ports: [port] }],
});
const inbound = (port: string): RulesetSpec => ({ name: "api", scope, rules: [rule(port)] });
const tree = (ruleset: RulesetSpec, ...inventory: InventorySpec[]): Configuration => ({
  rulesets: [ruleset],
  inventory,
  addressGroups: [],
  services: [],
  routes: [],
});
const preview = (before: Configuration, after: Configuration, fleet = FLEET) =>
  changesOnceEnforced(connectionChanges(before, after, fleet), before, after, fleet);

it("lists a replaced rule for the unenforced host only", () => {
  const change = (start: number) => [
    { called: ["api-2"], pairs: 1, outside: true, connections: [{ ports: [{ start }] }] },
  ];
  expect(preview(tree(inbound("80")), tree(inbound("81")))).toMatchObject({
    opens: change(81),
    closes: change(80),
  });
});

it("lists the outbound changes of the unenforced host only", () => {
  const sending = (port: string) => tree({ name: "api", scope, outbound: [rule(port)] });
  expect(preview(sending("80"), sending("81"))?.outbound).toMatchObject({
    opens: [{ callers: ["api-2"], ports: [{ start: 81 }] }],
    closes: [{ callers: ["api-2"], ports: [{ start: 80 }] }],
  });
});

it.each(["visibility", "simulation", "enforced"] as const)(
  "adds nothing when a host only gets the mode %s",
  (mode) => {
    for (const workload of ["api-1", "api-2"]) {
      const after = tree(inbound("80"), { name: workload, workload, mode });
      expect(preview(tree(inbound("80")), after)).toBeUndefined();
    }
  },
);

it("adds nothing when the changed rules cover only enforced hosts", () => {
  const fleet = FLEET.filter(({ id }) => id !== "api-2");
  expect(preview(tree(inbound("80")), tree(inbound("81")), fleet)).toBeUndefined();
});
