import { describe, expect, it } from "vitest";
import type { FilterableWorkload } from "./filter-terms.ts";
import { filterWorkloads } from "./workload-filter.ts";

const FLEET: readonly FilterableWorkload[] = [
  {
    id: "web-1",
    labels: { role: "web", env: "prod" },
    mode: "enforced",
    state: "SYNCED",
    addresses: ["10.0.1.1", "2001:db8::a"],
    agentVersion: "0.6.2",
  },
  {
    id: "web-10",
    labels: { role: "web" },
    mode: "enforced",
    state: "DEGRADED",
    addresses: ["10.0.1.10"],
    agentVersion: "0.7.0",
  },
  { id: "db-1", labels: { role: "db", state: "old" }, mode: "visibility", state: "OFFLINE" },
  { id: "shop_role", labels: {}, mode: "", state: "", node: "n1__lan", addresses: ["10.1.0.1"] },
];

const passing = (text: string, fleet = FLEET) => filterWorkloads(fleet, text).map(({ id }) => id);

describe("a workload filter", () => {
  it.each([
    ["", ["web-1", "web-10", "db-1", "shop_role"]],
    ["role=web|db", ["web-1", "web-10", "db-1"]],
    ["role = web env=prod", ["web-1"]],
    ["role=web env != prod", ["web-10"]],
    ["state=synced", ["web-1"]],
    ["role=web state!=synced", ["web-10"]],
    ["mode=visibility", ["db-1"]],
    ["state=old", ["db-1"]],
    ["state=OFFLINE", []],
    ["agent=0.6.2", ["web-1"]],
    ["agent=* agent!=0.6.2", ["web-10"]],
    ["b-1", ["web-1", "web-10", "db-1"]],
    ["web-1", ["web-1", "web-10"]],
    ["web-10|db", ["web-10", "db-1"]],
    ["DB role=db", ["db-1"]],
    ["web role=db", []],
    ["shop/ro", ["shop_role"]],
    ["n1.lan", ["shop_role"]],
    ["node=n1.lan", ["shop_role"]],
    ["n1", []],
    ["!env", ["web-10", "db-1", "shop_role"]],
    ["!role", ["shop_role"]],
    ["role!=*", ["shop_role"]],
    ["!web", ["db-1", "shop_role"]],
    ["web !web-10", ["web-1"]],
    ["10.0.1.1", ["web-1"]],
    ["10.0.1.7/24", ["web-1", "web-10"]],
    ["10.0.0.0/255.255.0.0 !10.0.1.1", ["web-10"]],
    ["10.0.1.2 - 10.1.0.1", ["web-10", "shop_role"]],
    ["::ffff:10.0.1.1", ["web-1"]],
    ["2001:0DB8:0:0:0:0:0:000A", ["web-1"]],
    ["[2001:db8::a]", ["web-1"]],
    ["2001:db8::a%eth0", ["web-1"]],
    ["::/0", ["web-1"]],
  ])("%j matches %j", (text, ids) => {
    expect(passing(text)).toEqual(ids);
  });

  it("finds a node together with its pods, and with node= only the pods", () => {
    const fleet = [...FLEET, { id: "n1__lan", labels: {}, mode: "", state: "" }];
    expect(passing("n1.lan", fleet)).toEqual(["shop_role", "n1__lan"]);
    expect(passing("node=n1.lan", fleet)).toEqual(["shop_role"]);
  });

  it("keeps `agent` and `node` for a fleet that has such labels", () => {
    const labels = { agent: "datadog", node: "a" };
    const fleet = [...FLEET, { id: "x", labels, mode: "", state: "" }];
    expect([passing("agent=*", fleet), passing("node=*", fleet)]).toEqual([["x"], ["x"]]);
  });

  it.each([
    ["role=", "role has no value"],
    ["10.0.1", '"10.0.1" is not a valid address or prefix'],
    ["10.0.1.1:443", "is not a valid address"],
    ["10.0.1.0/33", "is not a valid address"],
    ["web|", "lacks a word"],
    ["!", "lacks a word"],
  ])("refuses %j", (text, message) => {
    expect(() => passing(text)).toThrow(message);
  });
});
