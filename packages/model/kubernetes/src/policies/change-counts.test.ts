import { matches } from "@ringwall/labels";
import { expect, it, vi } from "vitest";
import { KubernetesModel } from "../workloads/kubernetes-model.ts";
import { fitNode } from "./budget/fit-node.ts";
import { PolicyModel } from "./policy-model.ts";
import { policyRulesets } from "./policy-rulesets.ts";

vi.mock("@ringwall/labels", { spy: true });
vi.mock("./budget/fit-node.ts", { spy: true });
vi.mock("./policy-rulesets.ts", { spy: true });

const policy = (at: number, app: string) => ({
  kind: "NetworkPolicy",
  metadata: { namespace: `n${at}`, name: "web" },
  spec: {
    podSelector: {},
    ingress: [{ from: [{ podSelector: { matchLabels: { app } } }], ports: [{ port: "http" }] }],
  },
});
const pod = (at: number, name: string, app: string) => ({
  kind: "Pod",
  metadata: { namespace: `n${at}`, name, labels: { app } },
  spec: { nodeName: `node${at}`, containers: [{ ports: [{ name: "http", containerPort: 80 }] }] },
});

/** Counts the work for each kind of change. Every namespace has a policy and a node of its own. */
function countChanges(namespaces: number) {
  const policies = new PolicyModel();
  const pods = new KubernetesModel({ onPod: (was, is) => policies.podChanged(was, is) });
  for (let at = 0; at < namespaces; at += 1) {
    policies.put(policy(at, "a"));
    for (const app of ["a", "b"]) pods.put(pod(at, app, app));
  }
  const listPods = vi.fn(() => pods.pods());
  policies.current(listPods);
  const count = (change: () => void) => {
    vi.clearAllMocks();
    change();
    policies.current(listPods);
    return {
      listings: listPods.mock.calls.length,
      translations: vi.mocked(policyRulesets).mock.calls.length,
      nodes: vi.mocked(fitNode).mock.calls.length,
      matches: vi.mocked(matches).mock.calls.length,
    };
  };
  return {
    edit: count(() => policies.put(policy(3, "b"))),
    replica: count(() => pods.put(pod(3, "second", "a"))),
    newLabels: count(() => pods.put(pod(3, "c", "c"))),
    namespace: count(() => policies.put({ kind: "Namespace", metadata: { name: "new" } })),
  };
}

it("does the same work for one change in a cluster of ten times the size", () => {
  const small = countChanges(10);
  expect(small).toMatchObject({
    edit: { listings: 0, translations: 1, nodes: 1 },
    replica: { listings: 0, translations: 0, nodes: 0 },
    newLabels: { listings: 0, translations: 1, nodes: 1 },
    namespace: { listings: 0, translations: 0, nodes: 0 },
  });
  expect(countChanges(100)).toEqual(small);
});
