import { describe, expect, it } from "vitest";
import type { Configuration, PeerSpec, RuleSpec, RulesetSpec, WorkloadSpec } from "../model.ts";
import { findLockedOutWorkloads } from "./closed.ts";

function workload(id: string, address = "10.0.0.1"): WorkloadSpec {
  const rest = { rows: [], outbounds: [], presence: "live", enforced: false } as const;
  return { id, labels: { role: id }, addresses: address === "" ? [] : [address], ...rest };
}

/** Builds a configuration that lets `peer` reach the database, and optionally sets its mode. */
function configuration(peer: PeerSpec, mode?: "enforced"): Configuration {
  const entries = [{ protocol: "tcp" }];
  return {
    rulesets: [{ name: "r", scope: { role: ["db"] }, rules: [{ peers: [peer], entries }] }],
    services: [],
    addressGroups: [
      { name: "office", cidrs: ["10.9.0.0/16"] },
      { name: "nobody", cidrs: [] },
    ],
    routes: [],
    inventory: mode === undefined ? [] : [{ name: "db", workload: "db", mode }],
  };
}

describe("findLockedOutWorkloads", () => {
  const closed = (peer: PeerSpec, others: readonly WorkloadSpec[] = []) =>
    findLockedOutWorkloads(configuration(peer), configuration(peer, "enforced"), [
      workload("db"),
      ...others,
    ]);

  it("reports a newly enforced host whose rules match no other peer", () => {
    expect(closed({ workloads: { role: ["web"] } })).toEqual(["db"]);
    expect(closed({ workloads: { role: ["db"] } })).toEqual(["db"]);
    expect(closed({ addressGroup: "nobody" })).toEqual(["db"]);
  });

  it("does not report a host whose peer has not reported its address yet", () => {
    expect(closed({ workloads: { role: ["web"] } }, [workload("web", "")])).toEqual([]);
  });

  it("does not report a host that is reachable or was already enforced", () => {
    expect(closed({ workloads: { role: ["web"] } }, [workload("web")])).toEqual([]);
    expect(closed({ addressGroup: "office" })).toEqual([]);
    expect(closed({ cidr: "10.9.0.1/32" })).toEqual([]);
    const enforced = configuration({ addressGroup: "nobody" }, "enforced");
    expect(findLockedOutWorkloads(enforced, enforced, [workload("db")])).toEqual([]);
  });
});

describe("findLockedOutWorkloads with tiers", () => {
  const scope = { role: ["db"] };
  const web = { workloads: { role: ["web"] } };
  const rule = (
    action: "allow" | "deny" | "pass",
    peer: PeerSpec,
    ...ports: string[]
  ): RuleSpec => ({
    action,
    peers: [peer],
    entries: [ports.length === 0 ? { protocol: "any" } : { protocol: "tcp", ports }],
  });
  const admin = (...rules: RuleSpec[]): RulesetSpec => ({ name: "a", tier: "admin", scope, rules });
  const app: RulesetSpec = { name: "app", scope, rules: [rule("allow", web, "80", "443")] };
  const baseline: RulesetSpec = { ...app, name: "b", tier: "baseline" };
  const lan = { cidr: "10.0.0.0/8" };

  it("counts a rule with interfaces for a host, but not for a guest", () => {
    const rulesets = [{ ...app, rules: [{ ...rule("allow", lan), interfaces: ["wg*"] }] }];
    const inventory = [{ name: "db", selector: scope, mode: "enforced" as const }];
    const before = configuration(web);
    const fleet = [workload("db"), { ...workload("db"), id: "guest", host: "db" }];
    expect(findLockedOutWorkloads(before, { ...before, rulesets, inventory }, fleet)).toEqual([
      "guest",
    ]);
  });

  it.each<[string, RulesetSpec[], string[]]>([
    ["a deny by selector", [app, admin(rule("deny", web))], ["db"]],
    ["a deny by prefix", [app, admin(rule("deny", lan))], ["db"]],
    ["a deny of one of two ports", [app, admin(rule("deny", web, "80"))], []],
    ["a pass before the deny", [app, admin(rule("pass", web), rule("deny", lan))], []],
    ["a baseline allow", [baseline], []],
    ["a baseline allow behind an empty ruleset", [baseline, { ...app, rules: [] }], ["db"]],
    ["only outbound rules", [{ name: "o", scope, outbound: [rule("allow", lan)] }], ["db"]],
  ])("evaluates %s", (_title, rulesets, closed) => {
    const [before, after] = [configuration(web), configuration(web, "enforced")];
    const fleet = [workload("db"), workload("web", "10.0.0.2")];
    expect(findLockedOutWorkloads(before, { ...after, rulesets }, fleet)).toEqual(closed);
  });
});
