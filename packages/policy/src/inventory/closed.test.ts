import { describe, expect, it } from "vitest";
import type { Configuration, PeerSpec, WorkloadSpec } from "../model.ts";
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
