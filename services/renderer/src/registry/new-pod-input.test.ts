import { NAMESPACE_LABEL, NODE_LABEL, type WorkloadSpec } from "@ringwall/policy";
import { expect, it } from "vitest";
import { NewPodInput } from "./new-pod-input.ts";

const EMPTY = { rulesets: [], services: [], addressGroups: [], routes: [], inventory: [] };
const NAMESPACES = ["shop"];

function enforced(labels: WorkloadSpec["labels"]): WorkloadSpec {
  return {
    id: "a",
    labels,
    addresses: [],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: true,
  };
}

it("decides only for a fleet with nodes, and again only when an input changes", () => {
  const input = new NewPodInput();
  const current = () => input.addTo(EMPTY, NAMESPACES);
  const markers = () => current().rulesets[0]?.rules?.map(({ id }) => id);
  expect(current()).toBe(EMPTY);
  input.workloadChanged(undefined, enforced({ [NODE_LABEL]: "true" }));
  expect(markers()).toEqual(["new-pods:open:shop"]);

  const pod = enforced({ [NAMESPACE_LABEL]: "shop" });
  input.workloadChanged(undefined, pod);
  expect(markers()).toEqual(["new-pods:enforced"]);
  const decided = current();
  input.workloadChanged(pod, { ...pod, addresses: ["10.0.0.1"] });
  expect(current()).toBe(decided);
  input.workloadChanged(pod, undefined);
  expect(markers()).toEqual(["new-pods:open:shop"]);
});
