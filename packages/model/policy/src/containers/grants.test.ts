import { describe, expect, it } from "vitest";
import { admit } from "../admission/admit.ts";
import { effectiveWorkloads } from "../inventory/effective.ts";
import { modeChange } from "../inventory/weakened.ts";
import type { Configuration, ContainersSpec, InventorySpec, WorkloadSpec } from "../model.ts";
import { findOutOfScope } from "../permissions/author-scope.ts";
import { findOperatorOnly } from "../permissions/operator-only.ts";
import { readVersions } from "../permissions/read-versions.ts";
import { containerLabels } from "./labels.ts";
import { ProjectDecider } from "./project-decider.ts";

const SHOP: ContainersSpec = { name: "shop", project: "shop", hosts: { role: ["docker"] } };
const ENFORCED: ContainersSpec = { ...SHOP, mode: "enforced" };

const configurationOf = (
  containers: readonly ContainersSpec[],
  inventory: readonly InventorySpec[] = [],
): Configuration => ({
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory,
  containers,
});

const HOST: WorkloadSpec = {
  id: "hv",
  labels: { role: "docker" },
  addresses: [],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: false,
};
const DB: WorkloadSpec = {
  ...HOST,
  id: "shop_db_hv",
  host: "hv",
  labels: containerLabels({ project: "shop", service: "db" }),
  container: { project: "shop", namespace: "" },
};

describe("a container guest", () => {
  it("takes each label from the first of several documents, and the strictest mode", () => {
    const [, db] = effectiveWorkloads(
      configurationOf([
        { ...ENFORCED, name: "b", labels: { env: "test", team: "x" } },
        { ...SHOP, name: "a", labels: { env: "prod" }, mode: "visibility" },
      ]),
      [HOST, DB],
    );
    expect(db).toMatchObject({
      labels: { env: "prod", team: "x" },
      modeOrigin: { kind: "containers", unit: "b" },
    });
  });

  it("gets no grant through a pod that has the hosts' labels", () => {
    const pod = { ...HOST, labels: { ...HOST.labels, "kubernetes.io/namespace": "shop" } };
    const [, db] = effectiveWorkloads(configurationOf([ENFORCED]), [pod, DB]);
    expect(db).toMatchObject({ isWithdrawn: true, workload: { presence: "expired" } });
  });

  it.each<[string, Configuration, "weakened" | "kept"]>([
    ["a weaker mode", configurationOf([{ ...SHOP, mode: "simulation" }]), "weakened"],
    ["no mode", configurationOf([SHOP]), "kept"],
    ["no document", configurationOf([]), "kept"],
    [
      "other hosts",
      configurationOf([{ ...SHOP, mode: "visibility", hosts: { a: ["b"] } }]),
      "kept",
    ],
    [
      "a new label on its host",
      configurationOf([ENFORCED], [{ name: "hv", workload: "hv", labels: { role: "db" } }]),
      "kept",
    ],
  ])("leaves enforced mode only by a weaker mode: %s", (_, after, list) => {
    const change = modeChange(configurationOf([ENFORCED]), after, [HOST, DB]);
    expect(change).toEqual({ weakened: [], kept: [], [list]: [DB.id] });
  });
});

it.each<[Omit<InventorySpec, "name">, boolean]>([
  [{ selector: { "compose/service": ["db"], env: ["prod"] } }, true],
  [{ selector: { "compose/service?": ["*"], "compose/service!": ["db"] } }, true],
  [{ workload: "shop_db_hv" }, true],
  [{ selector: { "compose/service": ["db"], env: ["test"] } }, false],
  [{ selector: { role: ["docker"] } }, false],
  [{ workload: "shop_db_other" }, false],
])("a project without guests counts as enforced by %j: %s", (unit, isEnforced) => {
  const grants = [{ ...SHOP, labels: { env: "prod" } }];
  const configuration = configurationOf(grants, [{ name: "a", mode: "enforced", ...unit }]);
  const projects = new ProjectDecider(configuration).decide("hv", grants, new Set());
  expect(projects).toEqual(new Map([["shop", { isEnforced }]]));
});

describe("a Containers document", () => {
  it.each<[Partial<ContainersSpec>, string]>([
    [{ project: "a:b" }, "project"],
    [{ hosts: {} }, "selector-empty"],
    [{ labels: { "compose/project": "bank" } }, "label-key"],
    [{ labels: { "ringwall/forensics": "a" } }, "label-key"],
    [{ namespace: "Shop" }, "namespace"],
    [{ outbounds: ["api"] }, "service-key"],
  ])("with %j is refused", (fields, rule) => {
    expect(admit(configurationOf([{ ...SHOP, ...fields }]))).toMatchObject([{ rule }]);
  });

  it("has a name of its own, whatever its namespace", () => {
    const twins = configurationOf([SHOP, { ...SHOP, namespace: "other" }]);
    expect(admit(twins)).toMatchObject([{ rule: "duplicate-name" }]);
  });

  it("is for operators only, and in no author's scope", () => {
    const paths = ["policy/containers/shop/containers.yaml"];
    const versions = readVersions({ before: configurationOf([SHOP]), files: [] });
    const scope = { selector: "compose/project=shop", namespaces: [] };
    expect(findOperatorOnly(paths, versions)).toHaveLength(1);
    expect(findOutOfScope(paths, { scope, versions, ownsUnused: () => true })).toHaveLength(1);
  });
});
